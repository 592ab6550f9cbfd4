package raft

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"pando/internal/cluster/integrity/repair/rules"
	"pando/internal/host/durable"
	"pando/internal/host/fsys"
	"pando/internal/host/fsys/fsystest"
	"pando/internal/network/peer"
	"pando/raft/recovery"
	"pando/raft/wal"
)

// repairs plays package repair in a simulation. The decisions are those of package rules. A machine
// has one peer URL, and is a new simMember after each repair.
type repairs struct {
	s         *simulation
	urls      map[uint64]string        // of the members that are not the first on their machine
	waiting   map[uint64]rules.Request // by the member whose files are unusable
	vacancies map[uint64]rules.Vacancy
	copies    map[uint64]diskCopy // from earlier in each member's life
	quiet     time.Duration       // until then nothing else goes wrong

	forgotten map[uint64]promises // by the members that run on a rolled-back disk amid other faults
	forfeited bool                // one of them has gone back on its promises
}

func newRepairs(s *simulation) *repairs {
	return &repairs{
		s: s, urls: map[uint64]string{}, waiting: map[uint64]rules.Request{},
		vacancies: map[uint64]rules.Vacancy{}, copies: map[uint64]diskCopy{}, forgotten: map[uint64]promises{},
	}
}

// diskCopy is files by their names.
type diskCopy map[string][]byte

var errEmptied = errors.New("the log has no entries")

func (r *repairs) url(id uint64) []string { return []string{cmp.Or(r.urls[id], fmt.Sprint("m", id))} }

func copyOf(disk fsys.FS) diskCopy {
	files := diskCopy{}
	for _, dir := range []string{"/data/member/wal/", "/data/member/snap/"} {
		entries, _ := disk.ReadDir(dir)
		for _, e := range entries {
			if f, err := disk.OpenFile(dir+e.Name(), os.O_RDONLY, 0); err == nil {
				files[dir+e.Name()], _ = io.ReadAll(f)
				f.Close()
			}
		}
	}
	return files
}

func (r *repairs) install(m *simMember, files diskCopy) {
	m.disk, m.wiped = fsystest.NewMemory(), true
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if err := errors.Join(durable.MakeDir(m.disk, path.Dir(name)), durable.WriteFile(m.disk, name, files[name], 0o600)); err != nil {
			r.s.check.fail("%v", err)
		}
	}
}

// damage spoils the files of a member, if a majority stays whole.
func (r *repairs) damage(s *simulation) {
	m, voters := s.victim(), s.check.lastConf.GetVoters()
	if m == nil || m.node.Level() == 0 || r.damaged() >= (len(voters)-1)/2 || len(s.members) > 200 {
		return
	}
	earlier := r.copies[m.id]
	r.copies[m.id] = copyOf(m.disk)
	if earlier == nil {
		return
	}
	promised := r.promisesOf(m)
	if s.rng.IntN(2) == 0 {
		crashAll(s)
	} else {
		m.crash(true)
	}
	files := copyOf(m.disk)
	name := slices.Sorted(maps.Keys(files))[s.rng.IntN(len(files))]
	at := s.rng.IntN(len(bytes.TrimRight(files[name], "\x00")) + 1)
	kind := []string{"flipped", "truncated", "deleted", "rolled back", "rolled back", "emptied"}[s.rng.IntN(6)]
	switch kind {
	case "flipped":
		if at > 0 {
			files[name][at-1] ^= 1 << s.rng.IntN(8)
		}
	case "truncated":
		files[name] = files[name][:at]
	case "deleted":
		delete(files, name)
	case "rolled back":
		files = earlier
	case "emptied":
		files = nil
	}
	s.trace.add(m, "is %s: %s at %d", kind, name, at)
	r.install(m, files)
	if leader := s.leader(); leader != nil { // its connection broke, so it probes the member
		leader.node.ReportUnreachable(m.id)
	}
	m.start()
	switch {
	case m.node == nil:
	case s.rng.IntN(2) == 0:
		r.forgotten[m.id] = promised
	default: // the others can tell what it has lost, so nothing may be lost
		r.quiet = s.now + 10*time.Second
		clear(s.net.cut)
		for _, other := range s.current() {
			other.startAgain()
		}
	}
}

// damaged counts the members that wait for a repair, or lack entries that they once had.
func (r *repairs) damaged() int {
	n := len(r.waiting) + len(r.vacancies)
	for id, promised := range r.forgotten {
		m := r.s.member(id)
		if !m.left && (m.node == nil || m.node.loop.storage.end().compare(promised.end) < 0) {
			n++
		}
	}
	return n
}

// promises are what the others may expect of a member: it helps no earlier term, and elects no
// shorter log. A rolled-back member can keep them only if it hears the others in time.
type promises struct {
	term uint64
	end  logEnd
}

func (r *repairs) promisesOf(m *simMember) promises {
	p, earlier := promises{m.node.loop.term, m.node.loop.storage.end()}, r.forgotten[m.id]
	if p.end.compare(earlier.end) < 0 {
		p.end = earlier.end
	}
	p.term = max(p.term, earlier.term)
	return p
}

// notePromises notes whether a message goes back on what its sender has forgotten. From then on,
// the run may end in the loss that docs/dev/raft.md admits.
func (r *repairs) notePromises(m *simMember, msg *raftpb.Message) {
	if r == nil || r.forfeited || msg.GetReject() || tellsLogEnd(msg) {
		return
	}
	promised := r.forgotten[m.id]
	elects := func(candidate *simMember) {
		shorter := candidate.node != nil && candidate.node.loop.storage.end().compare(promised.end) < 0
		r.forfeited = shorter || msg.GetTerm() <= promised.term
	}
	switch msg.GetType() {
	case raftpb.MsgVote:
		elects(m)
	case raftpb.MsgVoteResp:
		elects(r.s.member(msg.GetTo()))
	case raftpb.MsgAppResp, raftpb.MsgHeartbeatResp:
		r.forfeited = msg.GetTerm() < promised.term
	}
}

// takes reports whether a member has ended for damage, and lets it ask for a repair.
func (r *repairs) takes(m *simMember, err error) bool {
	cured := func(class error) bool { return errors.Is(err, class) }
	if r == nil || !m.wiped || !slices.ContainsFunc([]error{wal.ErrDamaged, recovery.ErrDataDir, ErrLogTooShort, errEmptied}, cured) {
		return false
	}
	m.left = true
	r.apply(m)
	r.later(m)
	return true
}

// apply is the start of a process that waits for a repair.
func (r *repairs) apply(m *simMember) {
	owner, _, _ := wal.Owner(m.disk, "/data/member/wal")
	successor := r.s.newMember(nil)
	successor.left, r.urls[successor.id] = true, r.url(m.id)[0]
	r.waiting[m.id] = rules.Request{
		Cluster: owner.ClusterID, Old: owner.NodeID, New: successor.id, Name: r.url(m.id)[0], PeerURLs: r.url(m.id),
	}
}

func (r *repairs) later(m *simMember) { r.s.after(300*time.Millisecond, func() { r.ask(m) }) }

func (r *repairs) status(m *simMember) rules.Status {
	l := m.node.loop
	st := rules.Status{At: r.url(m.id)[0], Cluster: 9, Member: m.id, Leads: l.leading}
	for _, id := range m.sm.published.Members {
		member := peer.Member{ID: id, PeerURLs: r.url(id), Votes: slices.Contains(l.conf.GetVoters(), id)}
		if m.sm.published.Levels[id] > 0 {
			member.Name = member.PeerURLs[0]
		}
		st.Members = append(st.Members, member)
	}
	return st
}

func (r *repairs) survey(from *simMember) (answers []rules.Status) {
	for _, m := range r.s.members {
		switch asks, waits := r.waiting[m.id]; {
		case r.s.net.cut[[2]uint64{from.id, m.id}] || r.s.net.cut[[2]uint64{m.id, from.id}]:
		case waits:
			answers = append(answers, rules.Status{At: r.url(m.id)[0], Asks: asks.Digest()})
		case m.node != nil:
			answers = append(answers, r.status(m))
		}
	}
	return answers
}

func (r *repairs) ask(m *simMember) {
	answers := r.survey(m)
	next := rules.Next(rules.Applicant{Request: r.waiting[m.id]}, answers)
	if !r.goesOn(m, next, rules.Ask) {
		return
	}
	leader := r.s.member(answers[slices.IndexFunc(answers, func(s rules.Status) bool { return s.At == next.Leader })].Member)
	if l := leader.node.loop; !l.leadership.ownTerm || l.applied < r.s.check.lastIndex { // a linearizable read would wait or fail
		r.later(m)
		return
	}
	c := rules.Cluster{
		Status: r.status(leader), Removed: leader.sm.removed, Answering: leader.node.loop.answering(),
		Answers: r.survey(leader), Now: time.Unix(0, int64(r.s.now)),
	}
	for _, id := range slices.Sorted(maps.Keys(r.vacancies)) {
		c.Vacancies = append(c.Vacancies, r.vacancies[id])
	}
	if ruling := rules.Judge(c, r.waiting[m.id]); r.goesOn(m, ruling, rules.Replace) {
		r.vacancies[ruling.Vacancy.Old.ID] = ruling.Vacancy
		r.replace(leader, m, ruling)
	}
}

func (r *repairs) goesOn(m *simMember, got rules.Ruling, want rules.Action) bool {
	r.s.trace.add(m, "is told: %s %s", got.Action, got.Reason)
	if got.Action == rules.Wait || got.Action == rules.Unreached {
		r.later(m)
	} else if got.Action != want {
		r.s.check.fail("member %d is not repaired: %s", m.id, got.Reason)
	}
	return got.Action == want
}

// replace takes the next step of a ruling. The applicant or the leader may be killed after each.
func (r *repairs) replace(leader, m *simMember, ruling rules.Ruling) {
	s, successor := r.s, r.s.member(ruling.Vacancy.New)
	then := func(err error) {
		if ruling.Remove = 0; err != nil {
			r.later(m)
		} else {
			r.replace(leader, m, ruling)
		}
	}
	switch luck := s.rng.IntN(8); {
	case leader.node == nil:
		r.later(m)
	case luck == 0 && !s.closing:
		r.apply(m)
		r.later(m)
	case luck == 1 && !s.closing && s.now > r.quiet:
		leader.crash(true)
		s.after(s.while(), leader.startAgain)
		r.later(m)
	case ruling.Remove != 0:
		s.change(leader, RemoveMember, ruling.Remove, then)
	case !slices.Contains(leader.sm.published.Members, successor.id):
		s.change(leader, AddLearner, successor.id, then)
	default:
		delete(r.waiting, m.id)
		delete(r.vacancies, ruling.Vacancy.Old.ID)
		s.tally["repair"]++
		successor.left = false
		successor.startAgain()
	}
}

// newRepairSimulation flips, truncates, deletes and rolls back files among the other faults. Nothing
// acknowledged may be lost unless repairs.forfeited is set, and every machine has to end as a voter.
func newRepairSimulation(rng *rand.Rand, plan simPlan) *simulation {
	plan.members, plan.clients, plan.cautious = 3+2*rng.IntN(2), 1+rng.IntN(3), true
	plan.faults, plan.halves, plan.stalls, plan.duration, plan.loss = nil, false, false, 30*time.Second, plan.loss/8
	s := newSimulation(rng, plan)
	r := newRepairs(s)
	for _, f := range []fault{r.damage, r.damage, r.damage, r.damage, crashOne, partition, cutOneWay, handOver} {
		s.plan.faults = append(s.plan.faults, func(s *simulation) {
			if s.now > r.quiet {
				f(s)
			}
		})
	}
	s.repairs = r
	return s
}
