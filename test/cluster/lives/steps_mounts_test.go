//go:build long

package lives

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"pando/config"
	"pando/internal/host/datadir"
	"pando/internal/host/diskspace"
	"pando/test/harness/cluster/history"
	"pando/test/harness/hosts"
)

// The indexes of member.disks.
const (
	dataDisk = iota
	logDisk
)

// tightRoom is what v3 puts need, and little more than three log files.
const tightRoom = diskspace.LeftByPuts + 28<<20

// mountPatience is that of package rollcall. The disks take longer only on a very busy machine.
const mountPatience = 12 * time.Second

// installDisks gives a new member a disk for its data and, if the life has them, one for its log.
func (l *life) installDisks(m *member) {
	dir := filepath.Base(m.Dir)
	m.disks = []*hosts.Volume{m.Host.NewVolume(dir)}
	if l.stage.logDisks {
		m.disks = append(m.disks, m.Host.NewVolume("log"))
		m.walDir = pick(l.random, []string{"log", "log/wal"})
	}
	if l.coin() { // then no backup tells of a data disk that is missing
		m.backups = filepath.Join(dir, config.DefaultBackupDir)
	}
}

// diskFlags are relative to the host's working directory.
func (m *member) diskFlags() []string {
	flags := []string{"--data-dir=" + filepath.Base(m.Dir), "--max-wals=1"}
	if m.walDir != "" {
		flags = append(flags, "--wal-dir="+m.walDir)
	}
	return flags
}

func (m *member) logDir() string {
	if m.walDir == "" {
		return datadir.InMember(m.Dir, datadir.WAL)
	}
	return m.Host.Path(m.walDir)
}

// lateSteps mount some disks of one, two or all members late.
func lateSteps(what string, disks ...int) (table []step) {
	for i, whose := range []string{"one", "two", "all"} {
		table = append(table, step{
			name:   fmt.Sprintf("mount the %s of %s late", what, whose),
			weight: 2,
			run:    func(l *life) { l.mountLate(l.some(min(i+1, len(l.members))), disks) },
			possible: func(s stage) bool {
				hasDisks := s.logDisks || !slices.Contains(disks, logDisk)
				return hasDisks && (whose == "all" || s.voters > i+1)
			},
		})
	}
	return table
}

// mountLate starts members before their disks are mounted, perhaps after a power cut of all. What
// they leave beneath a mount point is still there the next time.
func (l *life) mountLate(late []*member, disks []int) {
	withoutData := slices.Contains(disks, dataDisk)
	if withoutData {
		l.stopWriters() // an empty cluster would take their writes, as etcd does
	}
	booting := pick(l.random, [][]*member{late, l.members})
	l.kill(booting...)
	var missing []*hosts.Volume
	for _, m := range late {
		l.note("%s, while %d members boot", m.Name, len(booting))
		for _, i := range disks {
			m.disks[i].Unmount()
			missing = append(missing, m.disks[i])
		}
		m.mayExitAt = time.Now()
		if withoutData {
			m.id = 0 // nothing tells it from a member that has lost its disk
		}
	}
	if withoutData && l.mayFoundAgain(late) {
		for _, m := range l.members {
			m.mayExitAt = cmp.Or(m.mayExitAt, time.Now().Add(mountPatience))
		}
	}
	if withoutData {
		l.overlookOtherClusters(late)
	}
	l.launch(booting...)
	l.pass(time.Second, 4*time.Second)
	if withoutData {
		l.makeOutsiders(late) // their processes change to other data
	}
	for _, i := range l.random.Perm(len(missing)) {
		l.pass(0, time.Second/2)
		l.note("mount %v", missing[i])
		missing[i].Mount()
	}
	var mayCatchUp []*member
	if withoutData && !l.stage.repairs && !l.stage.managed && len(late) < len(l.members) {
		mayCatchUp = late
	}
	for _, m := range l.members {
		l.await(m.Name+" to serve from its disks", func() error {
			l.repairOutdated(mayCatchUp)
			return m.servesFromItsDisks()
		})
	}
	for _, m := range l.members {
		m.mayExitAt, m.repairs = time.Time{}, false
		if m.outsider {
			m.outsider = false
			l.observeAs(m, history.Process{Running: true})
		}
	}
}

// overlookOtherClusters makes outsiders of the members that may serve a second cluster while data disks
// are missing. A minority that starts empty stays in the history.
func (l *life) overlookOtherClusters(late []*member) {
	switch {
	case l.mayFoundAgain(late):
		l.makeOutsiders(l.members)
	case l.stage.managed || slices.ContainsFunc(late, func(m *member) bool { return !m.NextProcess().Blank }):
		l.makeOutsiders(late)
	}
}

// outdatedDisk matches the log of a member that has acknowledged entries beneath its mount point.
var outdatedDisk = regexp.MustCompile(`hidden by a disk|log is shorter`)

// repairOutdated follows the manual for members that have started before their peers, and have
// caught up under their old IDs. To continue on their disks would lose what they have acknowledged.
func (l *life) repairOutdated(members []*member) {
	for _, m := range members {
		if !m.repairs && outdatedDisk.MatchString(m.Log()) {
			l.note("restart %s with --repair", m.Name)
			m.repairs = true
			l.kill(m)
			l.launch(m)
		}
	}
}

// mayFoundAgain reports whether members without their data disks can be a second cluster with the
// old IDs. If that lasts for mountPatience, the others exit as in foundAgain.
// --repair prevents that while some member has its disk, unless such a cluster already lies beneath the
// mount points. If all disks are missing, nothing tells the start from a cluster's first start.
func (l *life) mayFoundAgain(late []*member) bool {
	isBlank := func(m *member) bool {
		_, err := os.Stat(datadir.InMember(m.Dir, datadir.Snap))
		return err != nil
	}
	waitsForData := l.stage.repairs && len(late) < len(l.members)
	prevented := l.stage.managed || (waitsForData && slices.ContainsFunc(late, isBlank))
	return !prevented && len(late) > len(l.members)/2
}

// servesFromItsDisks fails for a member that still runs beneath a mount point.
func (m *member) servesFromItsDisks() error {
	logs, _ := filepath.Glob(filepath.Join(m.logDir(), "*.wal")) // the pattern is valid
	database := datadir.InMember(m.Dir, datadir.Snap, datadir.Database)
	if !m.HasOpen(database) || !slices.ContainsFunc(logs, m.HasOpen) {
		return errors.New("it has not opened their files")
	}
	_, err := m.list(v3, dirV3)
	return cmp.Or(err, m.healthy())
}

// moveWithTar moves a member to new disks, which changes the files' inodes and rounds their times.
// A self-managed member gets a new address too.
func (l *life) moveWithTar() {
	m := pick(l.random, l.members)
	l.note("%s", m.Name)
	l.shutDown(m)
	for i, old := range m.disks {
		m.Host.Run("tar -cf moved.tar " + old.Dir)
		old.Unmount()
		m.disks[i] = m.Host.NewVolume(old.Dir)
		m.Host.Run("tar -xf moved.tar; rm moved.tar")
	}
	if !l.stage.managed {
		l.start(m)
		return
	}
	m.Host.SetAddress(l.network.NewAddress())
	l.awaitAddresses()
}

func (l *life) returnToTightDisks() { l.startOnTightDisks(l.stayAway()) }

func (l *life) runOnTightDisks() {
	l.shutDown(l.members...)
	l.startOnTightDisks(l.members...)
}

// startOnTightDisks makes room again only after the cluster has passed its checks.
func (l *life) startOnTightDisks(members ...*member) {
	for _, m := range members {
		for _, disk := range m.disks {
			disk.LeaveFree(tightRoom)
			defer disk.LeaveFree(hosts.VolumeSize)
		}
	}
	l.start(members...)
	l.write()
	l.stopWriters()
	l.check()
}
