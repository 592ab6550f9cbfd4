//go:build long

package lives

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
)

// takeOver stops all members, and starts this version in their place.
func (l *life) takeOver() {
	if l.coin() {
		l.note("after kill -9")
		l.kill(l.members...)
	}
	l.stopAll(current)
	l.maybeInterruptStart(l.members)
	l.start(l.members...)
}

func (l *life) takeOverWithOneBehind() {
	l.leaveBehind()
	l.takeOver()
	l.avoid(nil)
}

// backToEtcd replaces all Pandos by etcds, which ends a share. It waits for no member that lags, and
// may use kill -9. etcd has to refuse a directory then, or to serve all of it. After a refusal the
// life does what docs/migration.md says.
func (l *life) backToEtcd() {
	d := l.model.dirs[dirBoth]
	if d.shared { // the model could not tell whether a write under way was still shared
		l.stopWriters()
		l.startWriters(dirV2, dirV3)
	}
	if l.coin() {
		l.note("after kill -9")
		l.kill(l.members...)
	}
	l.stop(l.members...)
	// Members stop one after another, so the last ones can be left with an uncommitted entry that
	// locks etcd out again. Without writers, only the expiry of their last keys can add one.
	for restarts := 0; slices.ContainsFunc(l.members, l.etcdRefuses); restarts++ {
		if restarts == 3 {
			l.t.Fatal("etcd is still locked out after three restarts without writers")
		}
		l.start(l.members...)
		l.stopWriters()
		l.check()
		l.stop(l.members...)
	}
	if d.shared {
		d.shared = false // no writer reads it now
	}
	l.stopAll(etcd)
	l.start(l.members...)
	if slices.ContainsFunc(l.members, (*member).servesNoV3) {
		l.note("etcd 3.5 has replayed the cluster version 2.3")
		for _, p := range []program{current, etcd} {
			l.stopAll(p)
			l.start(l.members...)
		}
	}
}

// servesNoV3 recognizes an etcd 3.5 on a directory of a Pando that was killed before its first
// snapshot.
func (m *member) servesNoV3() bool {
	return strings.Contains(m.Log(), `"enabled capabilities for version","cluster-version":"2.3"`)
}

// etcdRefuses tries etcd on a stopped member that Pando has marked as not fit for it.
func (l *life) etcdRefuses(m *member) bool {
	if _, err := os.Stat(filepath.Join(m.Dir, "member", "snap", ".touch")); err != nil {
		return false
	}
	l.note("etcd is locked out of %s", m.Name)
	m.Become(l.binary(etcd))
	m.Launch()
	m.AwaitLog(".touch: is a directory")
	if m.Wait(server.Patience) == nil {
		l.t.Fatalf("etcd has not refused %s", m.Name)
	}
	return true
}

// stopAll stops the members and changes their program.
func (l *life) stopAll(next program) {
	l.stop(l.members...)
	for _, m := range l.members {
		m.program = next
	}
}

// upgradeOne upgrades the first member that still runs the last release.
func (l *life) upgradeOne() {
	i := slices.IndexFunc(l.members, func(m *member) bool { return m.program == release })
	if i >= 0 {
		l.restartAs(current, l.members[i])
	}
}

func (l *life) downgradeOne() { l.restartAs(release, pick(l.random, l.members)) }

func (l *life) restartAs(p program, m *member) {
	l.note("%s becomes %v", m.Name, p)
	l.stop(m)
	m.program = p
	l.start(m)
	l.awaitWrites(5)
}

func (l *life) upgradeAll() {
	for range l.members {
		l.upgradeOne()
	}
}

// backup is a file that was saved under load, and what it may hold.
type backup struct {
	file   string
	model  model                   // but for the directories
	states map[string][]*directory // by path: all that the directory was during the backup
}

func (l *life) backUp() {
	l.backUpBy(func(to string) {
		l.ask("a backup", func(m *member) error {
			args := []string{"backup", to, "--no-sync", "--endpoints", m.Endpoint}
			if password := l.model.rootPassword(v2); password != "" {
				args = append(args, "--username", "root:"+password)
			}
			return l.command(m.program, args...)
		})
	})
}

// backUpBy notes what the writers do while save makes a file.
func (l *life) backUpBy(save func(to string)) {
	l.stopWriters()
	b := &backup{file: filepath.Join(l.t.TempDir(), "backup.snap"), model: l.model, states: map[string][]*directory{}}
	for _, w := range l.writers {
		w.trail = []*directory{l.model.dirs[w.path].clone()}
	}
	l.startWriters()
	save(b.file)
	l.stopWriters()
	for _, w := range l.writers {
		b.states[w.path], w.trail = w.trail, nil
	}
	l.backup = b
}

// restore loses all members, and makes a new cluster of this version from the latest backup. It may
// keep the addresses and the token, from which the old cluster's ID was derived.
func (l *life) restore() {
	l.stopWriters()
	l.kill(l.members...)
	if l.learner == nil && l.coin() {
		l.note("on the same machines")
		for _, m := range l.members {
			m.Wipe()
			m.program = current
		}
	} else {
		l.newCluster()
	}
	l.beginRestored(len(l.members) > 1)
	for _, m := range l.members {
		err := l.command(current, "restore", l.backup.file, "--data-dir", m.Dir, "--name", m.Name, "--bump-index", "0",
			"--initial-cluster", l.cluster.InitialCluster(), "--initial-cluster-token", cluster.Token)
		if err != nil {
			l.t.Fatal(err)
		}
	}
	l.model = l.backup.model
	l.start(l.members...)
	l.adoptRestored()
}

// adoptRestored finds out which of the possible states the backup had, and goes on from it.
func (l *life) adoptRestored() {
	for path, states := range l.backup.states {
		l.model.dirs[path] = l.restoredState(states, l.read(l.members[0], path)).clone()
	}
}

// restoredState returns the state that both APIs show.
func (l *life) restoredState(states []*directory, found map[api]listing) *directory {
	var err error
	for _, d := range states {
		err = nil
		for a, got := range found {
			err = errors.Join(err, d.compare(a, got.keys))
		}
		if err == nil {
			return d
		}
	}
	l.t.Fatalf("the backup holds none of the %d states of its time; against the last: %v", len(states), err)
	return nil
}

func (l *life) command(p program, args ...string) error {
	_, err := l.output(p, args...)
	return err
}

// output runs a command, and returns its standard output.
func (l *life) output(p program, args ...string) (string, error) {
	path := l.binary(p).Path
	ctx, cancel := context.WithTimeout(l.t.Context(), server.Patience)
	defer cancel()
	var complaints strings.Builder
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Env, cmd.Stderr = []string{}, &complaints
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", cmd, err, out, &complaints)
	}
	return string(out), err
}
