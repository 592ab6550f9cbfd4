package peerconn

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"

	"pando/internal/logging"
	"pando/internal/wait"
	"pando/raft"
	"pando/store"
)

const (
	// lookEvery is the time between two looks at the connections.
	lookEvery = time.Second
	// lostAfter outlasts a connection that is only reset.
	lostAfter = 3 * time.Second
	// pausedAfter is how late a look has to be before the log says that this process was paused.
	pausedAfter = time.Second
	// overdueAfter outlasts an upgrade or a reboot. That warning is repeated every hour.
	overdueAfter = 5 * time.Minute
)

// Name is what the log calls a member: its name if that is known, or else its URLs or its ID.
// It takes no lock, and may be called before Start.
func (l *Links) Name(id uint64) string {
	m, listed := l.m.View().Member(id)
	if m.Name == "" && l.transport.Load() != nil {
		i := slices.IndexFunc(l.o.Joined, func(m store.Member) bool { return m.ID == id })
		if i >= 0 {
			m, listed = l.o.Joined[i], true
		}
	}
	switch {
	case !listed:
		return "member " + raft.FormatID(id)
	case m.Name != "":
		return m.Name
	}
	for _, first := range l.m.Config.InitialCluster {
		if slices.Equal(first.PeerURLs, m.PeerURLs) {
			return first.Name
		}
	}
	return strings.Join(m.PeerURLs, ",")
}

// ReportAbsences logs which members are lost, stay away and return, until ctx ends. It comes after Start.
func (l *Links) ReportAbsences(ctx context.Context) {
	t := l.transport.Load()
	for l.absences.awaitLook(ctx) {
		view := l.m.View()
		l.absences.forget(view.Removed)
		for _, m := range view.Members() {
			if m.ID != l.m.MemberID() {
				l.absences.look(m.ID, t.ActiveSince(m.ID), t.OwesGoodbye(m.ID))
			}
		}
	}
}

// absences logs one line when a member leaves, and one when it is back.
type absences struct {
	log     *zap.Logger
	name    func(id uint64) string
	failure func(id uint64) (urls []string, cause string)

	mu sync.Mutex
	of map[uint64]absence
}

type absence struct {
	met      bool          // the member has been connected to this process
	stopped  bool          // the last line about the member was of a clean stop
	lasted   time.Duration // counted in looks, so that a pause of this process adds nothing
	reported time.Time     // when the log said that the member is away; zero once it is back
}

// awaitLook waits until the next look is due, and logs this member's own absence if the timer is
// late. It returns false if ctx ends first.
func (as *absences) awaitLook(ctx context.Context) bool {
	due := time.Now().Add(wait.UntilBeat(lookEvery))
	running := wait.Sleep(ctx, time.Until(due))
	if late := time.Since(due); late >= pausedAfter {
		as.log.Warn("this process did not run: it was paused, or got no CPU", zap.Duration("for", late.Round(100*time.Millisecond)))
	}
	return running
}

// left implements transport.Config.Left.
func (as *absences) left(id uint64, crashed bool, failure string) {
	as.mu.Lock()
	defer as.mu.Unlock()
	as.of[id] = absence{met: true, stopped: !crashed && failure == "", reported: time.Now()}
	switch {
	case crashed:
		as.log.Warn(as.name(id) + " is gone without a clean stop, and may have crashed: look at its log")
	case failure != "":
		as.log.Warn(as.name(id)+" has stopped itself because of an error", zap.String("error", failure))
	default:
		as.log.Info(as.name(id)+" has stopped", logging.MarkRoutine)
	}
}

// look notes since when a member has been connected, which is zero if it is not.
func (as *absences) look(id uint64, since time.Time, owesGoodbye bool) {
	urls, cause := as.failure(id)
	at, why := zap.String("url", strings.Join(urls, ",")), zap.String("error", cause)
	as.mu.Lock()
	defer as.mu.Unlock()
	a := as.of[id]
	metBefore := a.met
	if since.IsZero() {
		a.lasted += lookEvery
	} else {
		a.met, a.lasted = true, 0
	}
	switch {
	case !a.reported.IsZero() && a.met && !metBefore:
		a.reported = time.Time{}
		as.log.Info(as.name(id)+" has connected", logging.MarkRoutine)
	case !a.reported.IsZero() && since.After(a.reported):
		mark := logging.MarkKeep // the end of a trouble matters as much as its warning
		if a.stopped {
			mark = logging.MarkRoutine
		}
		a.reported, a.stopped = time.Time{}, false
		as.log.Info(as.name(id)+" is back", mark)
	case a.lasted >= lostAfter && !a.met && a.reported.IsZero() && cause != "": // members start one by one
		a.reported = time.Now()
		as.log.Info(as.name(id)+" cannot be reached yet", at, why, logging.MarkRoutine)
	case a.lasted == lostAfter && a.met && a.reported.IsZero():
		a.reported = time.Now()
		if owesGoodbye {
			as.log.Warn(as.name(id)+" does not answer: check its machine and the network", at, why)
		} else { // a stop of etcd or of an older Pando looks the same
			as.log.Info(as.name(id)+" has disconnected", at, why, logging.MarkKeep)
		}
	case a.lasted%time.Hour == overdueAfter:
		a.reported, a.stopped = time.Now(), false
		as.log.Warn(fmt.Sprintf("%s has been away for %.0f minutes: start it, check the network, or "+
			"replace it (docs/clustering.md)", as.name(id), a.lasted.Minutes()), zap.String("id", raft.FormatID(id)), at, why)
	}
	as.of[id] = a
}

func (as *absences) forget(removed func(id uint64) bool) {
	as.mu.Lock()
	defer as.mu.Unlock()
	maps.DeleteFunc(as.of, func(id uint64, _ absence) bool { return removed(id) })
}
