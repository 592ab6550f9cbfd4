//go:build long

package lives

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/coreos/go-semver/semver"

	"pando/test/harness/server"
)

// program is one of the constants below, or the version of an earlier release.
type program string

const (
	etcd    program = "etcd"
	current program = "this version"
	mixed   program = "both versions"            // of a cluster during a rolling upgrade
	beside  program = "etcd beside this version" // of a cluster until its move is finished
)

// release is the last release, which works in one cluster with this version.
var release = program(server.LastVersion())

// atLeast reports whether p is the given release of Pando, or a later version.
func (p program) atLeast(version string) bool {
	v, err := semver.NewVersion(string(p))
	return p == current || (err == nil && !v.LessThan(*semver.New(version)))
}

// stage is the part of a life's state that decides which steps can come next.
type stage struct {
	program   program
	voters    int
	learner   bool // there is one, beside the voters
	snapshots bool // members take one every snapshotCount entries; otherwise hardly ever
	backup    bool // there is one
	managed   bool // the cluster was made with --init
	hosts     bool // each member has a host, with default addresses and directories
	repairs   bool // the members have --repair
	forced    bool // a survivor has gone on alone, so the founders are gone
	harmless  bool // see firstHarmlessSeed
	bucket    bool // the members have --backup-url
	logDisks  bool // each member has a disk for --wal-dir
}

type step struct {
	name     string
	weight   int // how often it is chosen, relative to the other possible steps
	run      func(*life)
	possible func(stage) bool // nil: always
	effect   func(*stage)     // nil: none
}

const (
	stepsPerLife = 12
	maxVoters    = 4
)

var steps = []step{
	{"write", 1, (*life).write, nil, nil},
	{"replace the lease", 2, (*life).replaceLease, nil, nil},
	{"expire", 2, (*life).expire, nil, nil},
	{"renew a directory", 1, (*life).renewDirectory, stage.pando, nil},
	{"compact", 2, (*life).compact, nil, nil},
	{"switch the share", 5, (*life).switchShare, stage.pando, nil},
	{"switch v2 passwords", 1, (*life).switchPasswordsV2, nil, nil},
	{"switch v3 passwords", 2, (*life).switchPasswordsV3, nil, nil},

	{"add a member", 3, (*life).addMember, stage.canGrow, func(s *stage) { s.voters++ }},
	{"add a learner", 3, (*life).addLearner, stage.canGrow, func(s *stage) { s.learner = true }},
	{"promote", 12, (*life).promote,
		func(s stage) bool { return s.learner },
		func(s *stage) { s.voters, s.learner = s.voters+1, false }},
	{"remove a member", 3, (*life).removeMember,
		func(s stage) bool { return s.voters > 1 },
		func(s *stage) { s.voters-- }},

	{"kill one", 2, (*life).killOne, nil, nil},
	{"kill all", 2, (*life).killAll, nil, nil},
	{"lag", 3, (*life).lag, stage.canLoseOne, nil},
	{"switch snapshots", 2, (*life).restartInTurn, nil, func(s *stage) { s.snapshots = !s.snapshots }},
	{"catch up by snapshot", 4, (*life).catchUpBySnapshot,
		func(s stage) bool { return s.canLoseOne() && s.snapshots }, nil},

	{"back up", 3, (*life).backUp, stage.pando, func(s *stage) { s.backup = true }},
	{"restore", 4, (*life).restore, stage.hasBackup,
		func(s *stage) { s.program, s.learner = current, false }},
	{"take over", 8, (*life).takeOver, runs(etcd), becomes(current)},
	{"take over with one behind", 6, (*life).takeOverWithOneBehind,
		func(s stage) bool { return s.program == etcd && s.canLoseOne() }, becomes(current)},
	{"go back to etcd", 4, (*life).backToEtcd, runs(current), becomes(etcd)},
	{"upgrade one", 8, (*life).upgradeOne, runs(release), becomes(mixed)},
	{"upgrade all", 8, (*life).upgradeAll, runs(release, mixed), becomes(current)},
	{"downgrade one", 2, (*life).downgradeOne, runs(current), becomes(mixed)},
}

func (s stage) pando() bool      { return s.program != etcd }
func (s stage) canGrow() bool    { return s.voters < maxVoters && !s.learner }
func (s stage) canLoseOne() bool { return s.voters >= 3 }

func runs(programs ...program) func(stage) bool {
	return func(s stage) bool { return slices.Contains(programs, s.program) }
}

func becomes(p program) func(*stage) { return func(s *stage) { s.program = p } }

func (s step) after(before stage) stage {
	if s.effect != nil {
		s.effect(&before)
	}
	return before
}

// plan is the outline of a life. It follows from the seed alone, without a server.
type plan struct {
	seed  uint64
	begin stage
	steps []step
}

func planOf(seed uint64) plan {
	if seed >= firstRecoverySeed {
		return recoveryPlanOf(seed)
	}
	if seed >= firstBucketSeed {
		return bucketPlanOf(seed)
	}
	if seed >= firstHarmlessSeed {
		return harmlessPlanOf(seed)
	}
	if seed >= firstRepairSeed {
		return repairPlanOf(seed)
	}
	if seed >= firstMachineSeed {
		return machinePlanOf(seed)
	}
	if seed >= firstManagedSeed {
		return managedPlanOf(seed)
	}
	if seed >= firstMixedSeed {
		return mixedPlanOf(seed)
	}
	r := rand.New(rand.NewPCG(seed, 0))
	now := stage{
		program:   pick(r, []program{etcd, release, current}),
		voters:    pick(r, []int{1, 3, 3}),
		snapshots: r.IntN(2) == 0,
	}
	return randomPlan(seed, r, steps, now)
}

func randomPlan(seed uint64, r *rand.Rand, among []step, now stage) plan {
	p := plan{seed: seed, begin: now}
	for range stepsPerLife {
		next := choose(r, among, now)
		p.steps, now = append(p.steps, next), next.after(now)
	}
	return p
}

func choose(r *rand.Rand, among []step, now stage) step {
	var choices []step
	for _, s := range among {
		if s.possible == nil || s.possible(now) {
			choices = append(choices, slices.Repeat([]step{s}, s.weight)...)
		}
	}
	return pick(r, choices)
}

func (p plan) String() string {
	story := fmt.Sprintf("%v, size %d, snapshots %t:", p.begin.program, p.begin.voters, p.begin.snapshots)
	if p.begin.harmless {
		story = fmt.Sprintf("repair %t, log disks %t, %s", p.begin.repairs, p.begin.logDisks, story)
	}
	if p.begin.managed {
		story = "self-managed, " + story
	}
	if p.begin.hosts {
		story = "on hosts, " + story
	}
	for _, s := range p.steps {
		story += " " + s.name + ";"
	}
	return story
}

// named returns the steps of a plan that no seed makes.
func named(names ...string) []step { return namedIn(steps, names...) }

func namedIn(table []step, names ...string) (found []step) {
	for _, name := range names {
		found = append(found, table[slices.IndexFunc(table, func(s step) bool { return s.name == name })])
	}
	return found
}
