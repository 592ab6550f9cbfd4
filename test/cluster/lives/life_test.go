//go:build long

package lives

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"pando/config"
	"pando/test/harness/bucket"
	"pando/test/harness/cluster"
	"pando/test/harness/hosts"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// snapshotCount is --snapshot-count, once a life takes snapshots.
const snapshotCount = 20

// life is a cluster with its clients and its model. The test's goroutine calls its methods.
type life struct {
	t      *testing.T
	seed   uint64
	random *rand.Rand
	model  model
	stage  stage // as of the end of the current step
	backup *backup

	bucketFlags []string // nil unless the stage has a bucket

	cluster *cluster.Cluster
	network *hosts.Network // nil unless the members have hosts
	ca      *x509.CertPool // of a self-managed cluster
	members []*member      // with the learner
	learner *member
	targets atomic.Pointer[[]*member] // where the writers send their requests

	writers    []*writer
	observers  *observers
	transacts  bool     // see allowTransactions
	company    *company // nil unless the life is mixed
	goroutines sync.WaitGroup
	ctx        context.Context
	abort      context.CancelCauseFunc // any goroutine may fail the life with it
}

type member struct {
	*cluster.Member
	*client
	program    program
	runsEtcd   atomic.Bool       // program, for other goroutines
	up         bool              // its process has to be running
	details    map[string]string // what the last check read, to compare with other members
	enrollment string            // --init or --join=TOKEN, in a self-managed cluster
	backups    string            // the directory of its scheduled backups, likewise
	forced     bool              // it starts with --force-new-cluster
	outsider   bool              // it may belong to another cluster, so it is not in the history
	launched   time.Time

	// Only harmless lives use the rest.
	disks   []*hosts.Volume
	walDir  string // --wal-dir, or ""
	id      uint64 // that it has to keep; 0 if it may get a new one
	repairs bool   // it starts with --repair, whatever the stage says
	// From mayExitAt on, if it is set, the service manager starts the member again after an exit.
	mayExitAt time.Time
}

// live runs a plan.
func live(t *testing.T, p plan) {
	l := &life{t: t, seed: p.seed, model: newModel(), stage: p.begin}
	l.ctx, l.abort = context.WithCancelCause(t.Context())
	t.Cleanup(l.goroutines.Wait)
	l.random = rand.New(rand.NewPCG(p.seed, 1))
	for i, through := range [][]api{{v2}, {v3}, apis} {
		random := rand.New(rand.NewPCG(l.random.Uint64(), 0))
		l.writers = append(l.writers, &writer{life: l, path: directories[i], apis: through, random: random})
	}
	t.Log(p)
	if p.begin.bucket { // with long chains, so that a restore replays whole steps
		l.bucketFlags = []string{
			"--backup-url=file://" + t.TempDir() + "?every=1s", "--backup-key=" + bucket.NewKey(t), "--backup-every=1h",
		}
	}
	l.newCluster()
	l.beginHistory("", l.model)
	defer l.endHistory() // before the hosts go
	if p.begin.program == beside {
		l.company = l.newCompany()
	}
	if p.begin.managed {
		l.found()
	} else {
		l.start(l.members...)
	}
	l.grantLease()
	if p.begin.harmless && !p.begin.repairs {
		l.revokeToken()
	}
	l.checkIDs()
	began := time.Now()
	for _, s := range p.steps {
		t.Logf("%5.1fs %s", time.Since(began).Seconds(), s.name)
		l.allowTransactions(s)
		l.stage = s.after(l.stage)
		l.startWriters()
		l.awaitWrites(2)
		s.run(l)
		l.startWriters()
		l.awaitWrites(3)
		l.stopWriters()
		l.check()
	}
	l.awaitOwnComparison()
	if l.stage.program == current {
		l.awaitMarks(l.members)
	}
}

// newCluster prepares the members of the current stage, with empty directories.
func (l *life) newCluster() {
	if l.stage.hosts {
		l.network = hosts.NewNetwork(l.t)
	}
	l.cluster = cluster.New(l.t, cluster.Options{Size: l.stage.voters, SelfManaged: l.stage.managed, Hosts: l.network})
	l.ca = x509.NewCertPool()
	l.members, l.learner = nil, nil
	for _, m := range l.cluster.Members() {
		added := l.newMember(m)
		if l.stage.harmless {
			l.installDisks(added)
		}
		l.members = append(l.members, added)
	}
	l.avoid(nil)
}

func (l *life) newMember(m *cluster.Member) *member {
	p := l.stage.program
	switch {
	case p == mixed:
		p = pick(l.random, []program{release, current})
	case p == beside && l.company == nil: // a founder
		p = etcd
	case p == beside:
		p = pick(l.random, []program{etcd, current, current})
	}
	if l.stage.harmless {
		m.Dir = m.Host.Path(filepath.Base(m.Dir))
	}
	var secure *tls.Config
	if l.stage.managed {
		secure = l.asRoot(m)
	}
	backups := filepath.Join(m.Dir, config.DefaultBackupDir)
	if m.Host != nil { // on a second disk
		backups = l.t.TempDir()
	}
	return &member{Member: m, client: newClient(l.t, m, secure, &l.model), program: p, backups: backups}
}

func (l *life) binary(p program) cluster.Binary {
	switch p {
	case etcd:
		path := cmp.Or(os.Getenv("PANDO_LIVES_ETCD"), "etcd")
		need.Test(l.t, need.Program(path))
		return cluster.Binary{Path: path, Kind: cluster.Etcd3}
	case current:
		return cluster.Binary{Path: server.Build(l.t)}
	}
	return cluster.Binary{Path: server.Release(l.t, string(p))}
}

// launch starts processes and waits for nothing.
func (l *life) launch(members ...*member) {
	for _, m := range members {
		args := []string{"--enable-v2", "--bcrypt-cost=4"}
		if l.stage.snapshots {
			args = append(args, fmt.Sprint("--snapshot-count=", snapshotCount))
		}
		if m.program == etcd { // by default it refuses membership changes for 5 s after a start
			args = append(args, "--strict-reconfig-check=false")
		}
		if m.program.atLeast("1.1.0") {
			args = append(args, "--corrupt-check-time=500ms")
		}
		if m.program == current {
			args = append(args, "--self")
		}
		if l.stage.managed {
			args = append(append(args, managedFlags...), m.enrollment)
		}
		if m.Host != nil {
			args = append(args, "--backup-dir="+m.backups)
		}
		if l.stage.repairs {
			args = append(args, "--repair", "--scrub-every=2s")
		}
		if l.stage.harmless {
			args = append(append(args, m.diskFlags()...), fmt.Sprint("--repair=", l.stage.repairs || m.repairs))
		}
		if m.forced {
			args = append(args, "--force-new-cluster")
		}
		m.Become(l.binary(m.program))
		m.runsEtcd.Store(m.program == etcd)
		m.token.Store(nil)
		l.observe(m)
		m.Launch(append(args, l.bucketFlags...)...)
		m.up, m.launched = true, time.Now()
	}
}

// start launches members and waits until they serve.
func (l *life) start(members ...*member) {
	l.launch(members...)
	for _, m := range members {
		l.await(m.Name+" to serve", m.healthy)
	}
}

func (l *life) kill(members ...*member) { l.end((*cluster.Member).Kill, members) }
func (l *life) stop(members ...*member) { l.end((*cluster.Member).Stop, members) }

func (l *life) end(how func(*cluster.Member), members []*member) {
	for _, m := range members {
		l.checkAlive()
		if m.up {
			m.up = false
			how(m.Member)
			l.checkLog(m)
		}
	}
}

func (l *life) voters() []*member { return without(l.members, l.learner) }

// avoid directs requests to all voters but one, which may be nil.
func (l *life) avoid(m *member) {
	targets := without(l.voters(), m)
	l.targets.Store(&targets)
}

// await repeats try until it succeeds. An exit or a writer's finding fails the test at once.
func (l *life) await(what string, try func() error) {
	l.t.Helper()
	server.Eventually(l.t, what, func() error {
		l.checkAlive()
		return try()
	})
}

// ask repeats a request, at one member after the other, until it succeeds.
func (l *life) ask(what string, request func(*member) error) {
	l.t.Helper()
	targets := *l.targets.Load()
	next := l.random.IntN(len(targets))
	l.await(what, func() error {
		next++
		return request(targets[next%len(targets)])
	})
}

// note adds a step's choices to the log.
func (l *life) note(format string, args ...any) { l.t.Logf("         "+format, args...) }

func (l *life) coin() bool { return l.random.IntN(2) == 0 }

func pick[T any](r *rand.Rand, among []T) T { return among[r.IntN(len(among))] }

func without(members []*member, out *member) []*member {
	return slices.DeleteFunc(slices.Clone(members), func(m *member) bool { return m == out })
}
