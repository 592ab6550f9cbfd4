package etcd3

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"go.uber.org/zap"

	"pando/internal/network/admission"
	"pando/internal/network/peer"
	"pando/internal/v3db"
	"pando/internal/wait"
	"pando/store"
)

// hashRequest and hashAnswer are the JSON of hashPath.
type (
	hashRequest struct {
		Revision int64 `json:"revision"`
	}
	hashAnswer struct {
		Header    hashRequest `json:"header"` // the member's latest revision
		Hash      uint32      `json:"hash"`
		Compacted int64       `json:"compact_revision"`
	}
)

func serveHash(w http.ResponseWriter, db *v3db.Database, body []byte) {
	var asked hashRequest
	var found v3db.KeyHash
	err := json.Unmarshal(body, &asked)
	if err == nil {
		found, err = db.HashKeys(asked.Revision)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest) // etcd looks for mvcc's texts
		return
	}
	writeJSON(w, hashAnswer{hashRequest{found.Latest}, found.Hash, found.Compacted})
}

// Comparison is the outcome of comparing the v3 keys with those of the etcds.
type Comparison struct {
	// AgreedAt and Revision say when every etcd that answered last had the same hash.
	AgreedAt time.Time `json:"agreedAt,omitzero"`
	Revision int64     `json:"revision,omitempty"`
	// Differing are the etcds that had another hash in the last comparison.
	Differing []string `json:"differing,omitempty"`
}

// ErrDiffers stops a member whose keys are not those of the etcds.
var ErrDiffers = errors.New("this member's v3 keys differ from those of the etcd members, which agree with each other. " +
	"Keep its data directory for a bug report, remove the member, and add it again")

// MaySendSnapshot returns ErrDiffers once Migration.Compare has.
func (e *Etcd3) MaySendSnapshot(uint64) error {
	if e.differs.Load() {
		return ErrDiffers
	}
	return nil
}

// hashTimeout bounds how long an etcd may take to hash its keys.
const hashTimeout = time.Minute

// Compare compares the v3 keys with those of each etcd, at this member's latest revision. It returns
// ErrDiffers if the etcds that answer outvote this member: two of them, or most voters.
// It compares only while the cluster moves. etcd 3.2 and 3.3 have no route for the comparison.
func (g *Migration) Compare(ctx context.Context) error {
	if !g.cluster.Migrating() || g.cluster.BesideOldEtcd() {
		return nil
	}
	e, db, voters := g.etcds, g.m.Database(), g.m.Voters()
	etcds := e.etcds(ctx, g.m.MemberID())
	if len(etcds) == 0 {
		return nil
	}
	own, err := db.HashKeys(0)
	if err != nil {
		return nil // a compaction is in the way, or there is no database yet
	}
	hashes := steady(ctx, own.Hash, func() map[uint64]uint32 { return e.hashesAt(ctx, etcds, own) })
	var differing []string
	distinct, votes := map[uint32]bool{}, 0
	for _, m := range etcds {
		hash, answered := hashes[m.ID]
		if !answered {
			continue
		}
		distinct[hash] = true
		if hash != own.Hash {
			differing = append(differing, describe(m))
		}
		if slices.Contains(voters, m.ID) {
			votes++
		}
	}
	e.noteComparison(len(hashes), own.Revision, differing)
	if len(distinct) == 1 && len(differing) > 0 && (len(differing) > 1 || votes > len(voters)/2) {
		e.differs.Store(true)
		return fmt.Errorf("%w (revision %d, members %v)", ErrDiffers, own.Revision, differing)
	}
	return nil
}

// confirmAfter is the pause before a difference is looked for again.
const confirmAfter = 3 * time.Second

// steady returns the hashes that ask gives, without those that differ from own and do not come a
// second time. The hash of an etcd without keys changes for as long as it compacts.
func steady(ctx context.Context, own uint32, ask func() map[uint64]uint32) map[uint64]uint32 {
	first := ask()
	if !slices.ContainsFunc(slices.Collect(maps.Values(first)), func(hash uint32) bool { return hash != own }) {
		return first
	}
	if !wait.Sleep(ctx, confirmAfter) {
		return nil
	}
	second := ask()
	maps.DeleteFunc(second, func(id uint64, hash uint32) bool { return hash != own && hash != first[id] })
	return second
}

// etcds asks the other members what they run, and returns the approved etcds.
func (e *Etcd3) etcds(ctx context.Context, self uint64) []store.Member {
	return slices.Concat(peer.Each(e.o.Cluster.Store.View().Members(), func(m store.Member) []store.Member {
		if m.ID != self {
			if is, err := e.RunsEtcd3(ctx, m.ID); is && err == nil {
				return []store.Member{m}
			}
		}
		return nil
	})...)
}

// hashesAt returns the hashes that can be compared with own: those over the same revisions.
func (e *Etcd3) hashesAt(ctx context.Context, etcds []store.Member, own v3db.KeyHash) map[uint64]uint32 {
	ctx, cancel := context.WithTimeout(ctx, hashTimeout)
	defer cancel()
	question, _ := json.Marshal(hashRequest{own.Revision}) // a number
	answers := peer.Each(etcds, func(m store.Member) *hashAnswer {
		for range 3 { // it may not have applied that revision yet
			var got hashAnswer
			a, err := e.o.Client.Send(ctx, peer.Request{Method: http.MethodGet, Path: hashPath, Body: question}, m.PeerURLs...)
			if err == nil && a.StatusCode == http.StatusOK {
				err = admission.CheckResponder(e.o.Member.ClusterID(), a.Response)
			}
			if err == nil && a.Decode(&got) == nil {
				return &got
			}
			if err != nil || !wait.Sleep(ctx, 100*time.Millisecond) {
				break
			}
		}
		return nil
	})
	hashes := map[uint64]uint32{}
	for i, a := range answers {
		if a != nil && a.Compacted == own.Compacted {
			hashes[etcds[i].ID] = a.Hash
		}
	}
	return hashes
}

func (e *Etcd3) noteComparison(answers int, revision int64, differing []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case len(differing) > 0:
		e.compared.Differing = differing
		e.o.Logger.Error("the v3 keys of this member and of etcd members differ",
			zap.Int64("revision", revision), zap.Strings("members", differing))
	case answers > 0:
		e.compared = Comparison{AgreedAt: time.Now().UTC(), Revision: revision}
	}
}
