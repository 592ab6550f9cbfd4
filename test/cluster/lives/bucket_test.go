//go:build long

package lives

import (
	"errors"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/test/harness/server"
)

// firstBucketSeed is the first seed whose cluster has --backup-url. Even seeds are self-managed.
const firstBucketSeed = 60_000_000_000

var restoreStep = step{"restore from the bucket", 3, (*life).restoreFromBucket, nil, nil}

// bucketPlanOf returns a short life that ends with a restore.
func bucketPlanOf(seed uint64) plan {
	r := rand.New(rand.NewPCG(seed, 0))
	now := stage{program: current, bucket: true, managed: seed%2 == 0, voters: 3, snapshots: r.IntN(2) == 0}
	own := named("switch v2 passwords", "switch v3 passwords", "add a member", "remove a member")
	if now.managed {
		own = namedIn(managedSteps, "join", "lose a disk", "replace a dead voter")
	}
	common := named("replace the lease", "expire", "compact", "switch the share", "kill one", "lag")
	p := randomPlan(seed, r, slices.Concat(own, common, []step{restoreStep}), now)
	p.steps = append(p.steps[:stepsPerLife/2], restoreStep)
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
