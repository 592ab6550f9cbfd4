//go:build long

package lives

import (
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
)

// cloneDisk runs a member and its clone until one of them ends. The writers use both, so the model
// notices a write that only one of them has.
func (l *life) cloneDisk() {
	if len(l.members) == 1 {
		l.note("the clone of a single server is a separate server")
		return
	}
	i := l.random.IntN(len(l.members))
	first := l.members[i]
	l.shutDown(first)
	second := l.newMember(first.Clone())
	second.enrollment = first.enrollment
	l.note("%s at %s, its clone at %s", first.Name, first.Host.Address, second.Host.Address)
	if l.coin() {
		first, second = second, first
	}
	l.targets.Store(new(append(without(l.members, l.members[i]), first, second)))
	l.members[i] = first
	if l.stage.canLoseOne() && l.coin() {
		l.note("they start together")
		l.launchDoubtful(first)
	} else {
		l.note("%s starts first", first.Host.Address)
		l.awaitAddresses()
		l.awaitWrites(2)
	}
	l.launchDoubtful(second)
	l.await("one of the twins to end", func() error {
		if first.Running() && second.Running() {
			return errors.New("both run")
		}
		return nil
	})
	if second.Running() {
		first, second = second, first
	}
	l.expectRefusal(second, first.Host.Address)
	l.overlook(second)
	l.members[i], first.up = first, true
	l.avoid(nil)
	l.awaitAddresses()
}

// loseAllButOne ends all members once each has every write, and empties all disks but one.
func (l *life) loseAllButOne() (survivor *member, emptied []*member) {
	survivor = pick(l.random, l.members)
	l.note("%s survives", survivor.Name)
	l.stopWriters()
	l.check()
	l.shutDown(l.members...)
	emptied = without(l.members, survivor)
	for _, m := range emptied {
		m.Wipe()
	}
	return survivor, emptied
}

// goOnAlone starts a survivor once with --force-new-cluster, and then without. The cluster keeps its
// ID, but loses what the survivor has missed, so a new history begins.
func (l *life) goOnAlone(m *member) {
	l.beginHistory(l.observers.origin, l.model)
	l.members = []*member{m}
	l.avoid(nil)
	m.forced = true
	l.start(m)
	l.stop(m)
	m.forced = false
	l.start(m)
	l.startWriters()
}

// emptyDisks starts the emptied members with their old command lines, as a service does. They must not
// become a cluster. The one with --init has to name its backups.
func (l *life) emptyDisks() {
	for _, m := range l.members {
		l.await("a backup of "+m.Name, func() error {
			_, err := os.Stat(m.newestBackup())
			return err
		})
	}
	survivor, emptied := l.loseAllButOne()
	if l.coin() {
		l.note("and runs meanwhile")
		l.launch(survivor)
	}
	l.launchDoubtful(emptied...)
	for _, m := range emptied {
		if m.enrollment == "--init" {
			l.expectRefusal(m, m.backups)
		}
	}
	l.expectNoSecondCluster(emptied...)
	l.kill(survivor)
	l.goOnAlone(survivor)
	l.members = append(l.members, emptied...)
	l.enroll(emptied...)
	l.avoid(nil)
}

// foundAgain lets two emptied members found a cluster under the old IDs, as etcd's flags demand. The
// survivor has to say that it has the data, and go on with it.
func (l *life) foundAgain() {
	l.awaitMarks(l.members)
	survivor, emptied := l.loseAllButOne()
	l.makeOutsiders(emptied)
	l.start(emptied...)
	l.awaitMarks(emptied)
	l.launchDoubtful(survivor)
	l.expectRefusal(survivor, "only copy", "pando recover")
	for _, m := range emptied {
		l.await(m.Name+" to go on serving", m.healthy)
		l.cluster.Removed(m.Member)
	}
	l.kill(emptied...)
	l.goOnAlone(survivor)
}

// awaitMarks waits until members have stored the mark of their cluster's founding, all the same.
func (l *life) awaitMarks(members []*member) {
	marks := map[string]string{}
	for _, m := range members {
		l.await("the mark of "+m.Name, func() error {
			mark, err := m.StoredMark()
			marks[m.Name] = mark
			return err
		})
		if marks[m.Name] != marks[members[0].Name] {
			l.t.Fatalf("the marks differ: %q", marks)
		}
	}
}

// restoreAndForget restores a fresh backup on the same hosts, but one member keeps its directory. That
// one must neither serve nor disturb the new cluster, and has to refuse the new token.
func (l *life) restoreAndForget() {
	l.keepScheduledBackup()
	forgotten, oldCA := pick(l.random, l.members), l.coin()
	others := without(l.members, forgotten)
	keepsRunning := l.stage.canLoseOne() && l.coin() // one of two may be a quorum, and rightly serve
	l.note("%s is forgotten; it keeps running: %t; old CA: %t", forgotten.Name, keepsRunning, oldCA)
	if l.kill(others...); !keepsRunning {
		l.kill(forgotten)
	}
	trusted := l.ca
	forgotten.outsider = true
	l.ca, l.members = x509.NewCertPool(), nil
	renewed := func(old *member) *member {
		m := l.newMember(old.Member)
		m.backups = old.backups
		return m
	}
	for _, m := range others {
		m.Wipe()
		l.members = append(l.members, renewed(m))
	}
	l.foundRestored(forgotten, trusted, oldCA)
	l.startWriters()
	if keepsRunning {
		l.expectNoSecondCluster(forgotten)
	}
	l.giveToken(forgotten)
	l.launchDoubtful(forgotten)
	l.expectRefusal(forgotten, filepath.Base(forgotten.Dir))
	forgotten.Wipe()
	l.admit(renewed(forgotten))
}
