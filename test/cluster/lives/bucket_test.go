//go:build long

package lives

import (
	"encoding/json"
	"errors"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// firstBucketSeed is the first seed whose cluster has --backup-url. Even seeds are self-managed.
const firstBucketSeed = 60_000_000_000

var (
	restoreStep = step{"restore from the bucket", 3, (*life).restoreFromBucket, nil, nil}
	drillStep   = step{"drill", 3, (*life).drill, nil, nil}
)

// bucketPlanOf returns a short life that ends with a drill and a restore.
func bucketPlanOf(seed uint64) plan {
	r := rand.New(rand.NewPCG(seed, 0))
	now := stage{program: current, bucket: true, managed: seed%2 == 0, voters: 3, snapshots: r.IntN(2) == 0}
	own := named("switch v2 passwords", "switch v3 passwords", "add a member", "remove a member")
	if now.managed {
		own = namedIn(managedSteps, "join", "lose a disk", "replace a dead voter")
	}
	common := named("replace the lease", "expire", "compact", "switch the share", "kill one", "lag")
	p := randomPlan(seed, r, slices.Concat(own, common, []step{restoreStep, drillStep}), now)
	p.steps = append(p.steps[:stepsPerLife/2], drillStep, restoreStep)
	return p
}

// awaitUpload waits until the bucket has all writes so far.
func (l *life) awaitUpload() {
	now := float64(time.Now().UnixMicro()) / 1e6
	l.ask("an upload", func(m *member) error {
		r, err := m.request(http.MethodGet, "/metrics", "")
		if err != nil {
			return err
		}
		at, err := server.ParseMetric(string(r.Body), "pando_offsite_last_success_timestamp_seconds")
		if err == nil && at < now {
			return errors.New("none has succeeded since")
		}
		return err
	})
}

// drill restores a copy as the manual says. Meanwhile another staging machine makes the likely
// mistake, and follows the recipe for a real restore. The check after the step shows that the
// cluster's data and members are untouched.
func (l *life) drill() {
	l.awaitUpload()
	url, key := strings.TrimPrefix(l.bucketFlags[0], "--backup-url="), l.bucketFlags[1]
	before := l.timelines(url, key)
	staging := func(o server.Options) *server.Server {
		o.Name = pick(l.random, l.members).Name
		if !l.stage.managed {
			return server.Launch(l.t, o)
		}
		o.Bootstrap = []string{"--init"}
		return managed.Launch(l.t, o).Server
	}
	mistaken := staging(server.Options{Args: append(slices.Clone(l.bucketFlags), "--restore=latest")})
	defer mistaken.Kill()

	dir := filepath.Join(l.t.TempDir(), "data")
	must.Succeed(l.t, l.command(current, "restore", url, key, "--data-dir", dir))
	copied := staging(server.Options{Dir: dir})
	defer copied.Kill()
	copied.AwaitLog(l.t, "ready to serve client requests")

	mistaken.AwaitLog(l.t, "nothing is restored", "For a drill")
	l.stopWriters()
	for range 4 { // an idle cluster, for longer than a restore watches it
		l.awaitUpload()
	}
	if files, _ := os.ReadDir(mistaken.Dir); len(files) > 0 || !mistaken.Running() {
		l.t.Fatalf("the staging machine has ended, or has %v", files)
	}
	if after := l.timelines(url, key); after != before {
		l.t.Fatalf("the bucket has %d timelines instead of %d", after, before)
	}
}

// timelines counts the clusters that have written to the bucket. It fails if two have taken turns.
func (l *life) timelines(url, key string) int {
	out, err := l.output(current, "inspect", url, key, "-o", "json")
	var found struct{ Timelines []any }
	must.Succeed(l.t, err, json.Unmarshal([]byte(out), &found))
	return len(found.Timelines)
}

// restoreFromBucket loses all machines, and starts new ones with --restore. They must not become a
// cluster while an old member answers.
func (l *life) restoreFromBucket() {
	l.backUpBy(func(string) { l.awaitUpload() })
	old, trusted, usual := l.members, l.ca, l.bucketFlags
	l.kill(old[1:]...)
	l.newCluster()
	l.ca, l.bucketFlags = trusted, append(slices.Clone(usual), "--restore=latest")
	for i, m := range l.members {
		l.members[i] = l.newMember(m.Member) // whose client trusts the old CA
		l.members[i].enrollment = "--join=lost"
	}
	pick(l.random, l.members).enrollment = "--init"
	l.avoid(nil)
	l.beginRestored(false)
	l.launch(l.members...)
	for _, m := range l.members {
		l.await(m.Name+" to find the old member", func() error {
			if !strings.Contains(m.Log(), "nothing is restored") {
				return errors.New("its log does not say so")
			}
			return nil
		})
	}
	l.kill(old[0])
	l.model, l.bucketFlags = l.backup.model, usual
	for _, m := range l.members {
		l.await(m.Name+" to serve", m.healthy)
	}
	l.adoptRestored()
	l.ask("the end of the jump", func(m *member) error {
		r, err := m.HashKV(l.ctx, &pb.HashKVRequest{})
		l.model.compacted = r.GetCompactRevision()
		return err
	})
	if l.model.compacted < 1e9 {
		l.t.Fatalf("the history begins at revision %d", l.model.compacted)
	}
	l.crash(l.members...) // which drops the flag
}
