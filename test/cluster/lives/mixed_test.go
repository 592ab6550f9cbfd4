//go:build long

package lives

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	rules "pando/internal/cluster/etcd3"
)

// firstMixedSeed is the first seed whose life begins as etcd and lets Pandos into the running cluster.
const firstMixedSeed = 10_000_000_000

// mixedSteps are the steps until the move is finished. Two voters always remain, because a Pando that
// has never heard a live etcd admits none.
var mixedSteps = slices.Concat(
	named("replace the lease", "expire", "compact"),
	[]step{{"try v2 passwords", 1, (*life).tryPasswordsV2, nil, nil}},
	named("add a member", "add a learner", "promote", "kill one", "kill all", "lag", "switch snapshots"),
	[]step{
		{"exchange one", 8, (*life).exchangeOne, nil, nil},
		{"all there and back", 2, (*life).thereAndBack, nil, nil},
		{"hand over", 4, (*life).handOver, nil, nil},
		{"split", 3, (*life).split, nil, nil},
		{"catch up from the other program", 5, (*life).catchUpFromOther,
			func(s stage) bool { return s.canLoseOne() && s.snapshots }, nil},
		{"remove a member", 2, (*life).removeMember, stage.canLoseOne, func(s *stage) { s.voters-- }},
		{"rush", 3, (*life).rush, nil, nil},
		{"raise an alarm", 2, (*life).raiseAlarm, nil, nil},
		{"try v3 passwords", 3, (*life).tryPasswordsV3, nil, nil},
		{"finish", 2, (*life).finish, nil, becomes(current)},
	},
)

func mixedPlanOf(seed uint64) plan {
	r := rand.New(rand.NewPCG(seed, 0))
	now := stage{program: beside, voters: pick(r, []int{2, 3, 3, 3}), snapshots: r.IntN(4) > 0}
	p := plan{seed: seed, begin: now}
	first := pick(r, []string{"exchange one", "add a learner"})
	next := mixedSteps[slices.IndexFunc(mixedSteps, func(s step) bool { return s.name == first })]
	for range 7 + r.IntN(stepsPerLife) {
		p.steps, now = append(p.steps, next), next.after(now)
		if now.program == beside {
			next = choose(r, mixedSteps, now)
		} else {
			next = choose(r, steps, now)
		}
	}
	return p
}

// company are the clients that run beside the writers until the move is finished.
type company struct {
	odd     *oddClient
	watches *watches
	keeper  *keeper

	checksRights bool // the etcd does so as Pando does

	cancel  context.CancelFunc // nil while they do not run
	running sync.WaitGroup
}

func (l *life) newCompany() *company {
	random := func() *rand.Rand { return rand.New(rand.NewPCG(l.random.Uint64(), 0)) }
	c := &company{
		odd: &oddClient{life: l, Rand: random()}, watches: newWatches(l), keeper: &keeper{life: l},
	}
	out, err := exec.Command(l.binary(etcd).Path, "--version").Output()
	if err != nil {
		l.t.Fatal(err)
	}
	c.checksRights = rules.ChecksRights(strings.Fields(string(out))[2])
	l.t.Cleanup(func() {
		c.stop()
		if l.t.Failed() {
			l.t.Logf("the odd requests since the last check:\n%s", strings.Join(c.odd.sent, "\n"))
		}
	})
	return c
}

func (l *life) startCompany() {
	if c := l.company; c != nil && l.stage.program == beside {
		c.start(l, c.odd.send, c.keeper.renew, c.watches.followV2, c.watches.followV3)
	}
}

// start calls each client again and again, at a random member. An error fails the life.
func (c *company) start(l *life, clients ...func(context.Context, *member) error) {
	if c.cancel != nil {
		return
	}
	var ctx context.Context
	ctx, c.cancel = context.WithCancel(l.ctx)
	for _, client := range clients {
		c.running.Go(func() {
			for pause(ctx, pace) {
				targets := *l.targets.Load()
				m := targets[rand.IntN(len(targets))]
				if err := client(ctx, m); err != nil {
					l.abort(fmt.Errorf("%s: %w", m.Name, err))
				}
			}
		})
	}
}

func (c *company) stop() {
	if c != nil && c.cancel != nil {
		c.cancel()
		c.running.Wait()
		c.cancel = nil
	}
}

// exchange starts the other program on a member's directory.
func (l *life) exchange(m *member) {
	next := m.program.other()
	if l.coin() {
		l.note("kill %s", m.Name)
		l.kill(m)
	}
	l.restartAs(next, m)
}

func (p program) other() program {
	if p == etcd {
		return current
	}
	return etcd
}

// exchangeOne prefers to leave both programs in the cluster.
func (l *life) exchangeOne() {
	m := pick(l.random, l.members)
	if !slices.ContainsFunc(without(l.members, m), func(o *member) bool { return o.program == m.program }) {
		m = pick(l.random, l.members)
	}
	l.exchange(m)
}

func (l *life) exchangeAll(to program) {
	for _, i := range l.random.Perm(len(l.members)) {
		if m := l.members[i]; m.program != to {
			l.exchange(m)
		}
	}
}

func (l *life) thereAndBack() {
	l.exchangeAll(current)
	l.exchangeAll(etcd)
	l.exchangeOne()
}

func (l *life) finish() {
	l.exchangeAll(current)
	l.stopWriters()
	l.startWriters()
	l.ask("to finish the move", func(m *member) error {
		_, err := m.request(http.MethodDelete, "/v2/migration", "")
		return err
	})
}

// leader waits until a running voter says that it leads.
func (l *life) leader() (found *member) {
	l.ask("a leader", func(m *member) error {
		r, err := m.Status(l.ctx, &pb.StatusRequest{})
		if found = m; err == nil && r.Leader != r.Header.MemberId {
			return fmt.Errorf("%s follows %x", m.Name, r.Leader)
		}
		return err
	})
	return found
}

func (l *life) lead(next *member) {
	l.note("%s (%v) leads", next.Name, next.program)
	id := l.id(next)
	l.await(next.Name+" to lead", func() error {
		leader := l.leader()
		if leader == next {
			return nil
		}
		_, err := leader.MoveLeader(l.ctx, &pb.MoveLeaderRequest{TargetID: id})
		return fmt.Errorf("%s led: %v", leader.Name, err)
	})
}

// handOver gives the leadership to the other program, if a voter runs it.
func (l *life) handOver() {
	leader := l.leader()
	others := without(l.voters(), leader)
	if i := slices.IndexFunc(others, func(m *member) bool { return m.program != leader.program }); i >= 0 {
		others = others[i : i+1]
	}
	l.lead(pick(l.random, others))
}

// split cuts the leader off until it has stepped down. The others may have no quorum either.
func (l *life) split() {
	leader := l.leader()
	l.note("%s (%v) is cut off", leader.Name, leader.program)
	if l.coin() {
		l.cluster.Isolate(leader.Member)
	} else {
		for _, m := range without(l.members, leader) {
			l.cluster.Drop(leader.Member, m.Member)
		}
	}
	id := l.id(leader)
	l.await(leader.Name+" to step down", func() error {
		if leader.Leader() == leader.Name {
			return fmt.Errorf("%x leads", id)
		}
		return nil
	})
	if l.stage.canLoseOne() {
		l.avoid(leader)
		l.awaitWrites(3)
	}
	l.cluster.Heal()
	l.avoid(nil)
}

// catchUpFromOther has a member get a snapshot from a leader that runs the other program.
func (l *life) catchUpFromOther() {
	m := l.leaveBehind()
	pick(l.random, []func(){l.replaceLease, l.compact})()
	l.startWriters()
	l.write()
	l.crash(without(l.members, m)...)
	leader := pick(l.random, without(l.voters(), m))
	l.lead(leader)
	m.program = leader.program.other()
	l.note("%s becomes %v", m.Name, m.program)
	l.start(m)
	m.AwaitLog(map[program]string{current: "installed a snapshot", etcd: "applying snapshot"}[m.program])
	l.avoid(nil)
}

// rush sends odd requests without a pause.
func (l *life) rush() {
	l.company.stop()
	for range 150 {
		l.checkAlive()
		if err := l.company.odd.send(l.ctx, pick(l.random, l.voters())); err != nil {
			l.t.Fatal(err)
		}
	}
}

// raiseAlarm lets the clients run into an alarm, which every member has to list, and ends it.
func (l *life) raiseAlarm() {
	alarm := &pb.AlarmRequest{
		Action: pb.AlarmRequest_ACTIVATE, MemberID: l.id(pick(l.random, l.voters())), Alarm: pb.AlarmType_NOSPACE,
	}
	expect := func(count int) {
		l.ask(alarm.String(), func(m *member) error {
			_, err := m.Alarm(l.ctx, alarm)
			return err
		})
		for _, m := range l.voters() {
			l.await("the alarms of "+m.Name, func() error {
				r, err := m.Alarm(l.ctx, &pb.AlarmRequest{})
				if err == nil && len(r.Alarms) != count {
					l.t.Fatalf("after %v, %s (%v) has the alarms %v", alarm, m.Name, m.program, r.Alarms)
				}
				return err
			})
		}
	}
	l.company.stop()
	l.company.odd.alarmed.Store(true)
	l.startCompany()
	expect(1)
	l.rush()
	alarm.Action = pb.AlarmRequest_DEACTIVATE
	expect(0)
	l.company.odd.alarmed.Store(false)
}

// tryPasswordsV2 turns them on and off again, because etcd hashes the password at every request.
func (l *life) tryPasswordsV2() {
	l.switchPasswordsV2()
	l.startWriters()
	l.awaitWrites(3)
	l.stopWriters()
	l.check()
	l.switchPasswordsV2()
}

// tryPasswordsV3 switches them if this etcd checks rights as Pando does.
func (l *life) tryPasswordsV3() {
	if !l.company.checksRights {
		l.note("not beside this etcd")
		return
	}
	l.switchPasswordsV3()
}
