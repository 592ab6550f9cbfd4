package store

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// besideName is the record below /0 that marks a cluster in which etcd 3 and Pando have run together.
// etcd stores it like any key.
const besideName = "beside_etcd3"

// MarkBesideEtcd3 returns the command that writes the mark.
func MarkBesideEtcd3() Command {
	return Command{Method: MethodPut, Path: clusterPrefix + "/" + besideName, Val: "true"}
}

// UnmarkBesideEtcd3 returns the command that removes it.
func UnmarkBesideEtcd3() Command {
	return Command{Method: MethodDelete, Path: clusterPrefix + "/" + besideName}
}

// MarkedBesideEtcd3 reports whether the mark is there. Any member may then turn out to be an etcd.
func (v *View) MarkedBesideEtcd3() bool { return v.cluster.marked }

// BesideEtcd3 reports whether an etcd 3.2 to 3.5 may apply the log: the mark is there, or such a
// member has not started as Pando yet. Pando 1.0 knows no such state, so its presence rules out the
// second case. After etcd 3.2 and 3.3, so does any Pando: its record without the mark means a stopped move.
func (v *View) BesideEtcd3() bool { return v.cluster.besideEtcd3() }

// BesideEtcd3 is View.BesideEtcd3 and View.MarkedBesideEtcd3 of the applied state. Only the apply
// goroutine calls it.
func (s *Store) BesideEtcd3() (beside, marked bool) {
	c := s.cluster()
	return c.besideEtcd3(), c.marked
}

func (c *cluster) besideEtcd3() bool {
	var endsMove func(Member) bool
	switch {
	case strings.HasPrefix(c.version, "3.2."), strings.HasPrefix(c.version, "3.3."):
		endsMove = func(m Member) bool { return m.Pando > LevelEtcd }
	case strings.HasPrefix(c.version, "3.4."), strings.HasPrefix(c.version, "3.5."):
		endsMove = func(m Member) bool { return m.Pando > LevelEtcd && m.Pando < LevelChecked }
	default:
		return false
	}
	etcd := func(m Member) bool { return m.Name != "" && m.Pando == LevelEtcd }
	return c.marked || (slices.ContainsFunc(c.members, etcd) && !slices.ContainsFunc(c.members, endsMove))
}

// SurvivesJSON reports whether etcd's snapshots keep the bytes that a command writes or compares.
func (c *Command) SurvivesJSON() bool {
	return c.Method == MethodQGet || utf8.ValidString(c.Path) && utf8.ValidString(c.Val) && utf8.ValidString(c.PrevValue)
}

// KeepAttributes returns the command that has etcd store a member's attributes as they are. Of a plain
// PUT it keeps only the fields that it knows, so its snapshots would lack the level. The command
// fails if anybody has published other attributes since this View.
func (v *View) KeepAttributes(member uint64) (c Command, ok bool) {
	path := MemberPath(member) + "/" + attributes
	n, missing := v.Lookup(path)
	if m, _ := v.Member(member); missing != nil || m.Pando == LevelEtcd {
		return Command{}, false
	}
	return Command{Method: MethodPut, Path: path, Val: n.Value(), PrevExist: boolean(true), PrevIndex: n.Modified()}, true
}

// MarkedAsLearner reports whether a member's record has etcd 3's mark of a learner.
func (v *View) MarkedAsLearner(member uint64) bool {
	_, marked := v.cluster.learners[member]
	return marked
}

// Etcd3LearnerContext is the context with which etcd 3 adds a learner.
func Etcd3LearnerContext(id uint64, peerURLs []string) []byte {
	return memberContext(id, peerURLs, memberMarks{IsLearner: true})
}

// Etcd3PromotionContext is the context with which etcd 3 promotes one.
func Etcd3PromotionContext(id uint64) []byte {
	return memberContext(id, nil, memberMarks{IsPromote: true})
}
