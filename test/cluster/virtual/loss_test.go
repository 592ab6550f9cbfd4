//go:build long

package virtual

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"pando/internal/wait"
	"pando/test/harness/inprocess"
)

// ballast is the size of a value. An append has no room for two such values, so a catch-up takes several steps.
const ballast = 400_000

// loss plays one cell of the table of lost disks, and acts as the operator.
type loss struct {
	*cluster
	cell                  cell
	victim, stale, holder *member
	lastKey               string // the stale member lacks it

	began    time.Time     // the victim's last start
	launched chan struct{} // closed when that start has returned, which can take as long as a join
	refusal  error         // the result of that start

	rivals      sync.WaitGroup // see contend
	servedEmpty atomic.Bool    // the victim has let a rival create the last key again
}

func playLoss(c *cluster, from origin, k cell) {
	from.begin(c, func() {
		for i := 0; k.restarts && i < 4; i++ {
			c.members[0].insist("PUT", "/v2/raw/large", strings.Repeat("v", ballast), `"set"`)
		}
	})
	l := &loss{cluster: c, cell: k, victim: c.members[0], stale: c.members[1], holder: c.members[2]}
	if k.emptied == "later" {
		l.victim, l.holder = l.holder, l.victim
	}
	l.emptyDisk()
	l.meet()
	defer l.rivals.Wait()
	defer func() { <-l.launched }()
	l.launch()
	if k.meets != everybody {
		l.pass(8)
		l.tempt(l.stale)
		if !k.unwarned() && l.runs() {
			l.tempt(l.victim)
		}
	}
	l.rejoin()
	c.compare()
	l.victim.awaitVote()
	inprocess.Must(c.t, l.holder.kill())
	c.recover(l.victim, l.stale)
	l.rivals.Wait()
	if l.servedEmpty.Load() != k.unwarned() {
		c.t.Errorf("served an empty tree: %t; listed as an exception: %t", l.servedEmpty.Load(), k.unwarned())
	}
}

// emptyDisk lets the stale member miss a write, and then empties the victim's disk.
func (l *loss) emptyDisk() {
	l.pass(3) // all have the founding's mark
	inprocess.Must(l.t, l.stale.stop())
	follower := l.victim
	if l.cell.emptied == "leader" {
		follower = l.holder
	}
	for l.awaitLeader(l.victim, l.holder) == follower {
		inprocess.Must(l.t, follower.stop())
		l.recover(l.victim, l.holder)
	}
	l.recover(l.victim, l.holder)
	l.lastKey = l.written[len(l.written)-1]
	switch l.cell.flags {
	case "existing":
		l.victim.bootstrap = l.holder.joinFlags()
	case "repair":
		l.victim.bootstrap = append(l.victim.bootstrap, "--repair")
	}
	l.victim.loseDisk()
	if l.cell.restarts {
		l.narrow(ballast, l.victim)
	}
}

// meet arranges whom the victim finds at its start.
func (l *loss) meet() {
	switch l.cell.meets {
	case everybody:
		l.recover(l.stale, l.holder)
		return
	case onlyDials:
		l.network.Firewall(l.stale.ip, l.victim.ip)
	case onlyDialled:
		l.network.Firewall(l.victim.ip, l.stale.ip)
	}
	if l.cell.restarts { // a holder that had restarted would send a snapshot, which is all or nothing
		l.isolate(l.holder)
		l.pass(3)
	} else {
		inprocess.Must(l.t, l.holder.kill())
	}
	if l.cell.meets != nobody {
		l.stale.start()
		l.pass(0.1)
	}
}

func (l *loss) launch() {
	l.began, l.launched = time.Now(), make(chan struct{})
	next := l.victim.afterRestart()
	l.rivals.Go(func() { l.contend(next) })
	go func() {
		defer close(l.launched)
		l.refusal = l.victim.tryStart()
	}()
}

// contend treats the last key as a held lock, and keeps trying to take it while a member starts.
func (l *loss) contend(m *member) {
	for end := time.Now().Add(2 * l.election); time.Now().Before(end); l.pass(0.05) {
		status, _, _ := m.send(l.election, "PUT", "/v2/keys"+l.lastKey+"?prevExist=false", "")
		if status == http.StatusCreated {
			l.servedEmpty.Store(true)
			m.expect("DELETE", "/v2/keys"+l.lastKey, "", http.StatusOK, "") // or the member would seem to have caught up
			return
		}
	}
}

func (l *loss) runs() bool { return wait.Closed(l.launched) && l.refusal == nil && !l.victim.ended() }

// tempt gives a member the chance to deny the last write, or to acknowledge a write that gets lost.
func (l *loss) tempt(m *member) {
	if l.readLastKey(m) == http.StatusNotFound {
		l.t.Fatalf("%v denies the acknowledged key %s", m, l.lastKey)
	}
	_ = m.write() // it counts if it is acknowledged
}

// readLastKey returns the status of a read, or 0. Only the stale member may answer a plain read from old data.
func (l *loss) readLastKey(m *member) int {
	status, _, _ := m.send(l.election/10, "GET", fmt.Sprintf("/v2/keys%s?quorum=%t", l.lastKey, m == l.stale), "")
	return status
}

func (l *loss) reconnect() {
	for _, other := range l.without(l.victim) {
		l.network.Heal(other.ip, l.victim.ip)
		l.network.Heal(l.victim.ip, other.ip)
	}
}

// rejoin brings everybody back, and follows the victim's advice until the victim has the last write.
func (l *loss) rejoin() {
	l.reconnect()
	l.heal(l.stale, l.holder)
	var followed []string
	for !l.catchesUp() {
		if len(followed) == 3 {
			l.t.Fatalf("the advice does not work: %q", followed)
		}
		followed = append(followed, l.followAdvice())
	}
	l.narrow(0, l.victim)
	l.t.Logf("rejoined; listed exception: %t; advice: %q", l.cell.unwarned(), followed)
	if l.cell.restarts {
		l.t.Error("the catch-up has ended before the restart")
	}
}

// catchesUp waits until the victim has the last write. It returns false if the victim ends or is stuck.
func (l *loss) catchesUp() bool {
	warned, stuck := time.Now().Add(4*l.election), time.Now().Add(30*l.election)
	for ; time.Now().Before(stuck); l.pass(0.2) {
		<-l.launched
		if !l.runs() {
			return false
		}
		switch status := l.readLastKey(l.victim); {
		case status == http.StatusOK:
			return true
		case status == http.StatusNotFound && l.cell.unwarned() && time.Now().Before(warned):
		case status == http.StatusNotFound && l.cell.unwarned() && l.cell.changesID(): // it never gives way
			return false
		case status == http.StatusNotFound:
			l.t.Fatalf("%v still denies the acknowledged key %s", l.victim, l.lastKey)
		case l.cell.restarts && l.followsALeader():
			l.restartAlone()
			return l.catchesUp()
		}
	}
	return false
}

// followsALeader reports whether the victim has logged another member as its leader since its last start.
func (l *loss) followsALeader() bool {
	return strings.Contains(strings.ReplaceAll(l.said(zap.InfoLevel), "this member is the leader", ""), "is the leader")
}

// restartAlone restarts the victim in the middle of its catch-up, and keeps it from the others for a while.
func (l *loss) restartAlone() {
	l.pass(1.5)
	if !l.runs() {
		return
	}
	l.cell.restarts = false
	inprocess.Must(l.t, l.victim.kill())
	l.narrow(0, l.victim)
	l.isolate(l.victim)
	l.launch()
	l.pass(8)
	if l.runs() {
		l.tempt(l.victim)
	}
	l.reconnect()
}

// said returns what the victim has logged since its last start, from some level on.
func (l *loss) said(level zapcore.Level) string {
	var text strings.Builder
	for _, e := range l.logs.All() {
		if e.Level >= level && !e.Time.Before(l.began) && strings.HasPrefix(e.LoggerName, l.victim.name+".") {
			fmt.Fprintln(&text, e.Message, e.ContextMap())
		}
	}
	return text.String()
}

// followAdvice does what the victim's error or warnings say, and starts the victim again. It returns the words
// that it has followed.
func (l *loss) followAdvice() string {
	v := l.victim
	text := fmt.Sprint(l.refusal, v.kill(), l.said(zap.WarnLevel))
	l.recover(l.stale, l.holder)
	repair := func() { v.bootstrap = append(v.bootstrap, "--repair") }
	join := func() { v.bootstrap = l.holder.joinFlags() }
	for _, advice := range []struct {
		words string
		steps []func()
	}{
		{"cannot fetch cluster info from peer urls", nil}, // the peers run now
		{"Get a new token", []func(){join}},
		{"run `pando rejoin`", []func(){func() { v.orderRejoin(l.holder) }}},
		{"--repair and an --initial-cluster", []func(){join, repair}},
		{"--repair", []func(){repair}},
	} {
		if strings.Contains(text, advice.words) {
			for _, step := range advice.steps {
				step()
			}
			l.launch()
			return advice.words
		}
	}
	l.t.Fatalf("%v does not rejoin, and gives no advice: %s", v, text)
	return ""
}
