//go:build long

package lives

import (
	"errors"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// firstHarmlessSeed is the first seed whose events destroy nothing, but look like disasters. After
// each event the cluster has to recover without a command. A member that had its data must neither
// exit nor get a new ID.
const firstHarmlessSeed = 50_000_000_000

const stepsPerHarmlessLife = 6

var harmlessSteps = slices.Concat(
	lateSteps("data", dataDisk),
	lateSteps("log", logDisk),
	lateSteps("data and log", dataDisk, logDisk),
	[]step{
		{"cut the power", 2, (*life).cutPower, func(s stage) bool { return s.managed }, nil},
		{"boot one by one", 2, (*life).bootOneByOne, nil, nil},
		{"suspend machines", 3, (*life).suspend, nil, nil},
		{"stay away for long", 3, func(l *life) { l.start(l.stayAway()) }, stage.canStayAway, nil},
		{"return to tight disks", 3, (*life).returnToTightDisks, stage.canStayAway, nil},
		{"run on tight disks", 2, (*life).runOnTightDisks, nil, nil},
		{"copy for staging", 4, (*life).copyForStaging, nil, nil},
		{"move with tar", 3, (*life).moveWithTar, nil, nil},
	},
)

// canStayAway needs snapshots, so that logs are purged, and a member that no quorum depends on.
func (s stage) canStayAway() bool {
	return s.snapshots && (s.canLoseOne() || s.managed && s.voters == 2)
}

func harmlessPlanOf(seed uint64) plan {
	r := rand.New(rand.NewPCG(seed, 0))
	now := stage{
		program: current, harmless: true, hosts: true, voters: pick(r, []int{1, 2, 3, 3}),
		managed: r.IntN(2) == 0, repairs: r.IntN(3) > 0,
		logDisks: r.IntN(3) > 0, snapshots: r.IntN(3) > 0,
	}
	p := randomPlan(seed, r, slices.Concat(harmlessSteps, named("compact", "switch the share")), now)
	p.steps = p.steps[:stepsPerHarmlessLife]
	return p
}

// revokeToken is for members without --repair. A valid token replaces a member whose data disk is
// late, and only a repair lets that disk back in.
func (l *life) revokeToken() {
	last := l.members[len(l.members)-1]
	if token, joined := strings.CutPrefix(last.enrollment, "--join="); joined {
		last.Host.Await("pando token revoke "+token, "revoked")
	}
}

// checkIDs fails a harmless life in which a member was replaced.
func (l *life) checkIDs() {
	if !l.stage.harmless {
		return
	}
	for _, m := range l.members {
		id := l.id(m)
		if m.id != 0 && m.id != id {
			l.t.Fatalf("%s had its data, but was replaced: its ID was %x, and is %x", m.Name, m.id, id)
		}
		m.id = id
	}
}

// some returns n members in random order.
func (l *life) some(n int) (chosen []*member) {
	for _, i := range l.random.Perm(len(l.members))[:n] {
		chosen = append(chosen, l.members[i])
	}
	return chosen
}

// pass lets a random time pass, and watches the processes meanwhile.
func (l *life) pass(least, most time.Duration) {
	d := least + time.Duration(l.random.Int64N(int64(most-least)))
	l.note("%v pass", d.Round(time.Millisecond))
	for end := time.Now().Add(d); time.Now().Before(end) && pause(l.ctx, pace); {
		l.checkAlive()
	}
}

// restartIfExited does what docs/pando.service does, at most once a second.
func (l *life) restartIfExited(m *member) {
	if m.Running() || time.Now().Before(m.launched.Add(time.Second)) {
		return
	}
	if m.Wait(attempt) == nil {
		l.t.Fatalf("%s has exited with status 0, so its service stays down", m.Name)
	}
	l.checkLog(m)
	l.launch(m)
}

// bootOneByOne follows a power cut of all members.
func (l *life) bootOneByOne() {
	l.kill(l.members...)
	for _, m := range l.some(len(l.members)) {
		l.launch(m)
		l.pass(0, 3*time.Second)
	}
}

// suspend freezes machines for longer than an election takes. Their network wakes up after them.
func (l *life) suspend() {
	asleep := l.some(1 + l.random.IntN(len(l.members)))
	for _, m := range asleep {
		l.note("%s", m.Name)
		m.Pause()
		m.Host.Isolate()
	}
	l.pass(2*time.Second, 6*time.Second)
	for _, m := range asleep {
		m.Resume()
		l.pass(0, time.Second)
		m.Host.Reconnect()
	}
}

// stayAway stops a member until the others have purged every entry that it has. They then restart,
// which drops those entries from memory too.
func (l *life) stayAway() *member {
	absent := pick(l.random, l.members)
	if !l.stage.canLoseOne() {
		absent = without(l.members, l.leader())[0]
	}
	l.note("%s", absent.Name)
	l.avoid(absent)
	defer l.avoid(nil)
	l.shutDown(absent)
	others := without(l.members, absent)
	var oldLogs []string
	for _, m := range others {
		found, _ := filepath.Glob(filepath.Join(m.logDir(), "*.wal")) // the pattern is valid
		oldLogs = append(oldLogs, slices.Max(found))
	}
	for _, name := range oldLogs {
		l.ask("the purge of "+name, func(m *member) error {
			if _, err := os.Stat(name); err != nil {
				return ignore(err, os.ErrNotExist)
			}
			l.awaitWrites(2)
			return errors.Join(errors.New("the file is still there"), m.padLog())
		})
	}
	l.crash(others...)
	return absent
}

// padLog adds a megabyte to the log, in a branch of a transaction that is not taken.
func (m *member) padLog() error {
	put := &pb.PutRequest{Key: []byte("/padding"), Value: make([]byte, 1<<20)}
	op := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}}
	_, err := m.Txn(m.ctx, &pb.TxnRequest{Failure: []*pb.RequestOp{op}})
	return err
}

// copyForStaging runs a copy of a member on the same network, and gives it the longer log. The
// original then restarts beside it.
func (l *life) copyForStaging() {
	original := pick(l.random, l.members)
	l.stopWriters()
	l.shutDown(original)
	staging := l.newMember(original.Clone())
	staging.enrollment, staging.walDir = "--init", original.walDir
	staging.forced, staging.outsider = len(l.members) > 1, true
	l.note("of %s, at %s", original.Name, staging.Host.Address)
	if staging.forced { // the flag is refused while the copy could be the member itself
		l.start(original)
	}
	l.launch(staging)
	write := func() error {
		_, err := staging.node(http.MethodPut, dirV2+"/staging", "value", "never in production")
		return err
	}
	l.await("the copy to serve", func() error {
		l.restartIfExited(staging)
		return write()
	})
	for range snapshotCount {
		l.await("a write to the copy", write)
	}
	l.shutDown(original)
	l.start(original)
	l.pass(2*time.Second, 3*time.Second)
	l.await("the copy to serve beside "+original.Name, write)
	l.kill(staging)
}
