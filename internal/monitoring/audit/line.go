package audit

import (
	"cmp"
	"strconv"
	"time"
	"unicode/utf8"

	"pando/client"
	"pando/internal/security/traffic"
)

// Line is a record as people and collectors get it. docs/reference/history.md explains its fields.
type Line = client.Record

// Refused is the action of a Line about a request that was not allowed.
const Refused = "refused"

// line is the record of a request that a member has taken.
func (r *Record) line(member string) Line {
	l := Line{
		Time: time.Unix(0, r.Time).UTC(), API: traffic.V2, Action: r.Action, Key: r.Key, Index: r.Index,
		User: r.User, Address: r.Address, Member: member,
		Recursive: r.is(Subtree) && r.is(KeyV2), RangeEnd: r.End, Count: r.Count, Detail: r.Detail, ForwardedFor: r.ForwardedFor,
		UnknownClient: !r.is(Known | OfMember), Truncated: r.is(truncated),
		Key64: unlessText(r.Key), RangeEnd64: unlessText(r.End),
	}
	if r.is(ThroughV3) {
		l.API = traffic.V3
	}
	if r.is(Refusal) {
		l.Action, l.Request = Refused, r.Action
	}
	return l
}

func unlessText(key string) []byte {
	if utf8.ValidString(key) {
		return nil
	}
	return []byte(key)
}

// nameOf is what a Line calls a member.
func nameOf(name string, id uint64) string { return cmp.Or(name, strconv.FormatUint(id, 16)) }
