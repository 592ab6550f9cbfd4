//go:build long

package lives

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"pando/test/harness/timing"
)

// firstMachineSeed is the first seed whose machines change. Beside the checks of every life, a process
// that is no member has to take no write, and a start that would hide data has to end and name it.
const firstMachineSeed = 30_000_000_000

// hostSteps are for self-managed clusters on hosts.
var hostSteps = []step{
	{"move a running member", 10, func(l *life) { l.move(false) }, nil, nil},
	{"move a stopped member", 10, func(l *life) { l.move(true) }, nil, nil},
	{"swap running members", 10, func(l *life) { l.swap(false) }, stage.canLoseOne, nil},
	{"swap stopped members", 10, func(l *life) { l.swap(true) }, stage.canLoseOne, nil},
	{"cut the power", 6, (*life).cutPower, nil, nil},
	{"rename a host", 10, (*life).renameHost, nil, nil},
	{"clone a disk", 14, (*life).cloneDisk, nil, nil},
	{"empty all disks but one", 10, (*life).emptyDisks, stage.canLoseOne, nil},
	{"restore and forget one", 10, (*life).restoreAndForget,
		func(s stage) bool { return s.voters > 1 },
		func(s *stage) { s.backup = true }},
}

// founderSteps are for three members that were founded with etcd's flags.
var founderSteps = []step{
	{"found again on two empty disks", 6, (*life).foundAgain,
		func(s stage) bool { return !s.forced },
		func(s *stage) { s.voters, s.forced = 1, true }},
	{"add a member", 10, (*life).addMember,
		func(s stage) bool { return s.forced && s.canGrow() },
		func(s *stage) { s.voters++ }},
}

func machinePlanOf(seed uint64) plan {
	r := rand.New(rand.NewPCG(seed, 0))
	now := stage{program: current, voters: 3, snapshots: r.IntN(2) == 0}
	if r.IntN(5) == 0 {
		return randomPlan(seed, r, slices.Concat(founderSteps, named("switch the share", "switch v2 passwords",
			"switch v3 passwords", "kill all", "switch snapshots", "catch up by snapshot")), now)
	}
	now.managed, now.hosts, now.voters = true, true, pick(r, []int{1, 2, 3, 3, 3, 4})
	return randomPlan(seed, r, slices.Concat(hostSteps, managedSteps), now)
}

// launchDoubtful starts processes that may end by themselves.
func (l *life) launchDoubtful(members ...*member) {
	l.launch(members...)
	for _, m := range members {
		m.up = false
	}
}

// expectRefusal waits for a process to end with status 1 and a complaint that has all the texts.
func (l *life) expectRefusal(m *member, texts ...string) {
	l.t.Helper()
	m.Exits(1)
	l.checkLog(m)
	for line := range strings.Lines(m.Log()) {
		missing := func(text string) bool { return !strings.Contains(line, text) }
		if missing("INFO") && !slices.ContainsFunc(texts, missing) {
			return
		}
	}
	l.t.Fatalf("%s has ended without naming %q", m.Name, texts)
}

// expectNoSecondCluster gives processes that are no members time for an election, offers each a
// write, and then kills them. They may have made a CA of their own, so any certificate will do.
func (l *life) expectNoSecondCluster(outsiders ...*member) {
	l.t.Helper()
	timing.Hold(2 * time.Second)
	for _, m := range outsiders {
		secure := l.asRoot(m.Member)
		secure.InsecureSkipVerify = true
		if _, err := newClient(l.t, m.Member, secure, &l.model).node(http.MethodPut, "/second"); err == nil {
			l.t.Fatalf("%s is no member, but has acknowledged a write", m.Name)
		}
	}
	for _, m := range outsiders {
		m.Kill()
		l.checkLog(m)
	}
}
