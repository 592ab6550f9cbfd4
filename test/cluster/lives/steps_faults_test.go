//go:build long

package lives

import (
	"time"

	"pando/test/harness/timing"
)

func (l *life) killOne() {
	m := pick(l.random, l.members)
	l.note("kill %s", m.Name)
	l.crash(m)
}

func (l *life) killAll() { l.crash(l.members...) }

// crash kills members and starts them again. Pandos may be killed once more while they start.
func (l *life) crash(members ...*member) {
	l.kill(members...)
	if l.stage.program == current {
		l.maybeInterruptStart(members)
	}
	l.start(members...)
}

func (l *life) maybeInterruptStart(members []*member) {
	if l.random.IntN(3) == 0 {
		moment := time.Duration(l.random.IntN(300)) * time.Millisecond
		l.note("kill -9 at %v into the start", moment)
		l.launch(members...)
		timing.Hold(moment)
		l.kill(members...)
	}
}

// lag lets a member, which may be the leader, miss writes.
func (l *life) lag() {
	m := pick(l.random, l.voters())
	isolate, heal := func() { l.cluster.Isolate(m.Member) }, l.cluster.Heal
	if m.Host != nil {
		isolate, heal = m.Host.Isolate, m.Host.Reconnect
	}
	fault := pick(l.random, []struct {
		name       string
		begin, end func()
	}{
		{"frozen", m.Pause, m.Resume},
		{"cut off", isolate, heal},
		{"stopped", func() { l.stop(m) }, func() { l.start(m) }},
	})
	l.note("%s is %s", m.Name, fault.name)
	l.avoid(m)
	fault.begin()
	l.write()
	fault.end()
	l.avoid(nil)
}

// leaveBehind kills a member and waits until the others have taken snapshots, if they take any.
func (l *life) leaveBehind() *member {
	m := pick(l.random, l.voters())
	l.note("%s stays behind", m.Name)
	l.avoid(m)
	l.kill(m)
	l.write()
	return m
}

// catchUpBySnapshot lets a member miss writes and one more change. The others then restart, which
// drops the log before their last snapshot from memory.
func (l *life) catchUpBySnapshot() {
	m := l.leaveBehind()
	changes := []func(){l.replaceLease, l.compact}
	if l.stage.program == current {
		changes = append(changes, l.switchShare)
		if !l.stage.managed { // there authentication is always on, and root has a certificate
			changes = append(changes, l.switchPasswordsV2, l.switchPasswordsV3)
		}
	}
	pick(l.random, changes)()
	l.startWriters()
	l.write()
	l.crash(without(l.members, m)...)
	l.start(m)
	l.avoid(nil)
}

// restartInTurn restarts one member after the other, with the flags of the current stage.
func (l *life) restartInTurn() {
	for _, m := range l.members {
		l.stop(m)
		l.start(m)
	}
	l.write()
}
