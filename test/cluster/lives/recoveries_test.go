//go:build long

package lives

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/test/harness/must"
	"pando/test/harness/timing"
)

// The law of these lives: after any series of losses, recoveries, rejoins and kills, one cluster accepts
// writes, it has all that its source had, each fencing token is higher than all before, and each member's
// old data is kept. The members' settings never change.

// firstRecoverySeed is the first seed whose cluster meets disasters. Even seeds are self-managed.
const firstRecoverySeed = 70_000_000_000

var recoverySteps = []step{
	{"recover a survivor", 5, (*life).recoverSurvivor, nil, nil},
	{"recover a backup", 5, (*life).recoverBackup, stage.hasBackup, nil},
	{"recover by mistake", 2, (*life).recoverByMistake, nil, nil},
	{"rejoin", 2, (*life).rejoinOne, nil, nil},
}

// recoveryPlanOf returns a short life that has each of the steps above.
func recoveryPlanOf(seed uint64) plan {
	r := rand.New(rand.NewPCG(seed, 0))
	now := stage{program: current, managed: seed%2 == 0, voters: 3, snapshots: r.IntN(2) == 0, backup: true}
	save, others := named("back up"), named("replace the lease", "compact", "switch the share", "kill one", "kill all")
	if now.managed {
		save = namedIn(managedSteps, "keep a scheduled backup")
	} else {
		others = append(others, named("switch v2 passwords", "switch v3 passwords")...)
	}
	p := randomPlan(seed, r, slices.Concat(save, others, recoverySteps), now)
	p.steps = append(p.steps[:stepsPerLife/3], recoverySteps...)
	r.Shuffle(len(p.steps), func(i, j int) { p.steps[i], p.steps[j] = p.steps[j], p.steps[i] })
	p.steps = append(save, p.steps...)
	return p
}

// fencingTokens returns the index and the revision of two new writes.
func (l *life) fencingTokens() (index, revision int64) {
	l.ask("fencing tokens", func(m *member) error {
		node, err := m.node(http.MethodPut, "/fence", "value", "1")
		if err != nil {
			return err
		}
		r, err := m.KVClient.Put(l.ctx, &pb.PutRequest{Key: []byte("/fence")})
		index, revision = int64(node.ModifiedIndex), r.GetHeader().GetRevision()
		return err
	})
	return index, revision
}

// recoverSurvivor loses all members but one, which may lack the last writes.
func (l *life) recoverSurvivor() {
	survivor := pick(l.random, l.members)
	l.stopWriters()
	l.check()
	source := l.model
	source.dirs = map[string]*directory{}
	for path, d := range l.model.dirs {
		source.dirs[path] = d.clone()
	}
	if l.coin() {
		l.note("the survivor misses writes")
		l.avoid(survivor)
		l.kill(survivor)
		l.startWriters()
		l.write()
	}
	l.recoverOn(survivor, l.observers.origin, source, "recover")
}

// recoverBackup may go back behind earlier recoveries. The recovered machine then keeps its disk, which shows them.
func (l *life) recoverBackup() {
	origin := fmt.Sprint("recovery ", l.observers.number+1)
	l.recoverOn(pick(l.random, l.members), origin, l.backup.model, "recover", l.backup.file)
}

// recoverOn ends all members, runs the command on one, and lets the others rejoin.
func (l *life) recoverOn(first *member, origin string, source model, command ...string) {
	l.note("on %s", first.Name)
	l.stopWriters()
	index, revision := l.fencingTokens()
	l.kill(l.members...)
	others := without(l.members, first)
	l.model, l.members = source, []*member{first}
	l.beginHistory(origin, source)
	l.avoid(nil)
	l.order(first, command...)
	if len(command) > 1 {
		l.adoptRestored()
	}
	l.ask("the end of the jump", func(m *member) error {
		r, err := m.HashKV(l.ctx, &pb.HashKVRequest{})
		l.model.compacted = r.GetCompactRevision()
		return err
	})
	if i, r := l.fencingTokens(); i <= index || r <= revision {
		l.t.Fatalf("the index and the revision were %d and %d, and are %d and %d", index, revision, i, r)
	}
	l.check()
	l.startWriters()
	for _, m := range others {
		switch n := l.random.IntN(3); {
		case n == 0:
			l.note("%s has lost its disk", m.Name)
			m.Wipe()
			must.Succeed(l.t, os.MkdirAll(m.Dir, 0o700))
		case n == 1:
			l.note("%s is recovered too", m.Name)
			l.expectRefusedRecovery(m, command, "pando rejoin")
		case len(command) == 1:
			l.note("%s returns with its old data", m.Name)
			l.makeOutsiders([]*member{m})
			l.launchDoubtful(m)
			m.Exits(0)
			m.outsider = false
		}
		l.rejoin(m, first)
	}
}

// order runs a command on a stopped member, and starts the member. Some starts are killed first.
func (l *life) order(m *member, command ...string) {
	kept := func() []string {
		dirs, _ := filepath.Glob(filepath.Join(m.Dir, ".keep", "*", "member", "wal", "*.wal"))
		return dirs
	}
	logs, _ := filepath.Glob(filepath.Join(m.Dir, "member", "wal", "*.wal"))
	want := len(kept()) + len(logs)
	must.Succeed(l.t, l.command(current, append(command, "--data-dir", m.Dir)...))
	for range l.random.IntN(3) {
		moment := time.Duration(l.random.IntN(200)) * time.Millisecond
		l.note("kill -9 at %v into the start of %s", moment, m.Name)
		l.launch(m)
		timing.Hold(moment)
		l.kill(m)
	}
	l.start(m)
	if got := kept(); len(got) != want {
		l.t.Fatalf("%s has kept the log files %v, want %d", m.Name, got, want)
	}
}

// rejoin makes a stopped member a new member of another's cluster.
func (l *life) rejoin(m, through *member) {
	address := through.PeerURL
	if l.stage.managed {
		l.await("a token", func() (err error) {
			address, err = l.output(current, "token", "--data-dir", through.Dir)
			return err
		})
	} else {
		l.await("to add "+m.Name, func() error {
			if _, unlisted := through.idOf(m); unlisted == nil {
				return nil
			}
			_, err := through.request(http.MethodPost, "/v2/members", fmt.Sprintf(`{"peerURLs":[%q]}`, m.PeerURL))
			return err
		})
	}
	l.members = append(without(l.members, m), m)
	l.order(m, "rejoin", address)
	l.ask("the voters to be chosen", func(other *member) error {
		return errors.Join(l.compareManaged(other), l.compareMembers(other))
	})
	l.avoid(nil)
}

// rejoinOne replaces a member of the running cluster.
func (l *life) rejoinOne() {
	m := pick(l.random, l.members)
	l.note("%s", m.Name)
	l.avoid(m)
	l.kill(m)
	l.rejoin(m, pick(l.random, without(l.members, m)))
}

// recoverByMistake runs beside the writers, so the model notices any write that the majority loses.
func (l *life) recoverByMistake() {
	m, command := pick(l.random, l.members), []string{"recover", l.backup.file}[:1+l.random.IntN(2)]
	l.note("%v on %s", command, m.Name)
	l.avoid(m)
	l.kill(m)
	l.awaitWrites(2)
	l.expectRefusedRecovery(m, command, "the next start is an ordinary one")
	l.start(m)
	l.avoid(nil)
}

func (l *life) expectRefusedRecovery(m *member, command []string, advice string) {
	must.Succeed(l.t, l.command(current, slices.Concat(command, []string{"--data-dir", m.Dir})...))
	l.launchDoubtful(m)
	l.expectRefusal(m, "`pando recover` is refused", advice)
}
