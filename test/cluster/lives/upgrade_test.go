//go:build long

package lives

import (
	"fmt"
	"slices"
	"testing"

	"pando/test/harness/server"
)

// TestStoppedUpgrade stops all members of the first and of the last release at once, under load on both
// APIs, with a share, leases and passwords. A backup of the release is restored at the end.
func TestStoppedUpgrade(t *testing.T) {
	upgrade := step{name: "upgrade with all stopped", run: (*life).takeOver, effect: becomes(current)}
	for _, r := range server.Releases {
		t.Run(r.Version, func(t *testing.T) {
			server.Release(t, r.Version) // skips before a cluster starts
			live(t, plan{
				begin: stage{program: program(r.Version), voters: 3, snapshots: true},
				steps: slices.Concat(
					named("switch v3 passwords", "switch v2 passwords", "switch the share", "write", "back up"),
					[]step{upgrade}, named("expire", "compact", "replace the lease", "kill all", "restore"),
				),
			})
		})
	}
}

// TestRollingUpgrade upgrades a cluster of the last release member by member under the same load,
// and takes it back. The members keep their command lines.
func TestRollingUpgrade(t *testing.T) {
	server.LastRelease(t) // skips before a cluster starts
	thereAndBack := func(grow []step) []step {
		return slices.Concat(
			named("switch the share"),
			exchange(current, 0), named("expire"), exchange(current, 1), named("catch up by snapshot"),
			exchange(current, 2), marked, named("kill all"),
			exchange(release, 0), grow, exchange(release, 1, 2), named("kill all"),
		)
	}
	t.Run("plain", func(t *testing.T) {
		live(t, plan{
			begin: stage{program: release, voters: 3, snapshots: true},
			steps: slices.Concat(named("switch v3 passwords", "switch v2 passwords", "back up"),
				thereAndBack(named("add a member")), named("restore")),
		})
	})
	t.Run("self-managed", func(t *testing.T) {
		live(t, plan{
			begin: stage{program: release, voters: 3, snapshots: true, managed: true, hosts: true},
			steps: thereAndBack(namedIn(managedSteps, "join")),
		})
	})
}

// TestBackToTheLastRelease lets that release replay the whole log of a cluster that this version has founded.
func TestBackToTheLastRelease(t *testing.T) {
	server.LastRelease(t) // skips before a cluster starts
	for name, managed := range map[string]bool{"plain": false, "self-managed": true} {
		t.Run(name, func(t *testing.T) {
			live(t, plan{
				begin: stage{program: current, voters: 3, managed: managed},
				steps: slices.Concat(named("switch the share"), marked,
					exchange(release, 0, 1, 2), exchange(current, 2, 1, 0)),
			})
		})
	}
}

// marked makes sure that a release meets the mark of the founding.
var marked = []step{{name: "await the mark", run: func(l *life) { l.awaitMarks(l.members) }}}

// exchange returns a step for each of the numbered members, which restarts it with a program. Members
// that are added afterwards get that program too.
func exchange(p program, members ...int) (all []step) {
	for _, i := range members {
		run := func(l *life) { l.restartAs(p, l.members[i]) }
		all = append(all, step{name: fmt.Sprintf("m%d to %v", i, p), run: run, effect: becomes(p)})
	}
	return all
}
