package audit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pando/config/duration"
	"pando/internal/host"
	"pando/internal/monitoring/warnings"
	"pando/internal/network/peer"
)

// Warnings are the recent warnings of a cluster's members, oldest first.
type Warnings struct {
	Recent []warnings.Entry `json:"recent"`
	Gaps   []Gap            `json:"gaps"`
	// Lines and Brief are Recent as the page shows it. A list of a single member has neither.
	Lines []warnings.Entry `json:"lines,omitzero"`
	Brief []warnings.Entry `json:"brief,omitzero"`
}

// WarningSource has this member's own warnings.
type WarningSource struct {
	List *warnings.List
	Name string // of the member; the cluster knows it only after a first quorum
	// Forming reports whether the member has no data, and still waits for its first leader.
	Forming func() bool
}

// warningsQuery asks for one page. Each member counts a duration in Since back from its own clock.
type warningsQuery struct {
	Since string `json:"since"`
	From  uint64 `json:"from"` // the lowest Entry.Serial
}

type warningsPage struct {
	Entries []warnings.Entry `json:"entries"`
	Next    uint64           `json:"next"` // warningsQuery.From for the next page; 0 after the last page
}

// ParseSince reads a time in RFC 3339, or a duration before now. The error completes a sentence that
// begins with the name of a parameter.
func ParseSince(text string, now time.Time) (time.Time, error) {
	if ago, err := duration.Parse(text, duration.NoUnit); err == nil {
		return now.Add(-ago.Abs()), nil
	}
	since, err := time.Parse(time.RFC3339, strings.ReplaceAll(text, " ", "+"))
	if err != nil {
		return since, errors.New("has to be a duration such as 90m, or a time such as 2026-01-31T15:04:05Z")
	}
	return since, nil
}

// MissingWarnings names a member that gives no list. The reason follows the name in a sentence.
func MissingWarnings(name string, reason error) Gap {
	return Gap{name, fmt.Sprintf("member %s %v: its warnings are missing", name, reason)}
}

// Warnings returns the warnings of one member, or of all members if only is 0. The caller has checked
// since with ParseSince.
func (c *Cluster) Warnings(ctx context.Context, since string, only uint64) Warnings {
	q, end := c.begin()
	defer end()
	names := namesIn(c.member.View())
	members := []uint64{only}
	if only == 0 {
		members = c.everybody(names)
	}
	all := MergeWarnings(peer.Each(members, func(id uint64) Warnings {
		entries, err := c.warningsOf(ctx, id, q, since)
		if err != nil {
			return Warnings{Gaps: []Gap{MissingWarnings(nameOf(names[id], id), err)}}
		}
		return Warnings{Recent: entries}
	})...)
	if only == 0 {
		all.Lines = warnings.Lines(all.Recent)
		all.Brief = warnings.Brief(all.Lines)
	}
	return all
}

// MergeWarnings joins the lists of different members. Recent and Gaps are never nil.
func MergeWarnings(lists ...Warnings) Warnings {
	all := Warnings{Recent: []warnings.Entry{}, Gaps: []Gap{}}
	for _, list := range lists {
		all.Recent, all.Gaps = append(all.Recent, list.Recent...), append(all.Gaps, list.Gaps...)
	}
	warnings.Sort(all.Recent)
	return all
}

// EarlyWarnings returns what anybody may read while this member waits for its first leader, and false
// at any other time. The member cannot know yet whether its cluster has passwords. So it asks no peer,
// and returns only its public entries.
func (c *Cluster) EarlyWarnings(since string, only uint64) (Warnings, bool) {
	if c.Own.List == nil || !c.Own.Forming() || c.guard.HasPasswords() {
		return Warnings{}, false
	}
	if only != 0 && only != c.member.MemberID() {
		return MergeWarnings(Warnings{Gaps: []Gap{MissingWarnings(nameOf("", only), ErrSilent)}}), true
	}
	entries := slices.DeleteFunc(c.Own.since(since), func(e warnings.Entry) bool { return !e.Public() })
	return MergeWarnings(Warnings{Recent: entries}), true
}

// warningsOf reads all pages of a member.
func (c *Cluster) warningsOf(ctx context.Context, id uint64, q question, since string) (all []warnings.Entry, _ error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	q.Top, q.Warnings = true, &warningsQuery{Since: since}
	for {
		r := c.askAll(ctx, []uint64{id}, q)[0]
		if r.err != nil {
			return nil, r.err
		}
		if r.Warnings == nil { // releases up to 1.6 ignore the field
			return nil, ErrNoRecords
		}
		all = append(all, r.Warnings.Entries...)
		if r.Warnings.Next == 0 || len(all) >= warnings.MaxEntries {
			return all, nil
		}
		q.Warnings.From = r.Warnings.Next
	}
}

func (s WarningSource) since(text string) []warnings.Entry {
	since, _ := ParseSince(text, host.Now()) // the member that took the request has checked the text
	entries := s.List.Since(since)
	for i := range entries {
		entries[i].Member = s.Name
	}
	return entries
}

// page returns as many entries as fit into one response to a peer.
func (s WarningSource) page(q warningsQuery) *warningsPage {
	entries := slices.DeleteFunc(s.since(q.Since), func(e warnings.Entry) bool { return e.Serial < q.From })
	n := fitting(entries)
	if n == len(entries) {
		return &warningsPage{Entries: entries}
	}
	return &warningsPage{Entries: entries[:n], Next: entries[n].Serial}
}
