package member

import (
	"context"
	"fmt"
	"path"
	"slices"

	"pando/internal/member/outcome"
	"pando/internal/security/access"
	"pando/internal/security/traffic"
	"pando/internal/v3db"
	"pando/raft"
	"pando/store"
	"pando/store/compat"
	"pando/store/share"
)

// beginShare carries out a command of share.Begins: in steps if the directory is large and all
// members know how.
func (m *Member) beginShare(ctx context.Context, c store.Command, by *access.Admission) (store.Result, error) {
	if err := m.ReadBarrier(ctx); err != nil { // the directory is measured here
		return store.Result{}, err
	}
	room, refusal := v3db.ReserveShare(m.Database(), &c)
	if refusal != nil {
		return store.Result{Err: m.Quota.Refused(refusal)}, nil
	}
	defer m.Quota.Release(room)
	if !compat.Published(m.View()).FullShares() || !m.Database().Large(c.Path) {
		result, _, err := m.write(ctx, c, by)
		return result, err
	}
	result, _, err := m.write(ctx, share.BeginsInSteps(c.Path, c.PrevValue), by)
	if err != nil || result.Err != nil {
		return result, err
	}
	if result, err = m.CompleteShare(c.Path, clientOf(ctx, by)); err != nil {
		cause := fmt.Sprintf("%v. Sharing %s has begun, and goes on as soon as it can", err, c.Path)
		return result, outcome.New(outcome.InDoubt, cause)
	}
	return result, nil
}

// CompleteShare proposes one step after the other until a directory is shared or refused.
func (m *Member) CompleteShare(dir string, client *traffic.Client) (store.Result, error) {
	for m.life.Err() == nil {
		result, _, err := m.write(m.life, share.Steps(dir), &access.Admission{Client: client})
		if err != nil || result.Err != nil || slices.Contains(m.View().CompleteShares(), dir) {
			return result, err
		}
	}
	return store.Result{}, outcome.ErrStopped
}

// writeAfterShare repeats a write that a pending share has refused.
func (m *Member) writeAfterShare(ctx context.Context, c store.Command, by *access.Admission) (store.Result, raft.Timing, error) {
	if !m.Database().AwaitShare(m.life) {
		return store.Result{}, raft.Timing{}, outcome.New(outcome.Unavailable, share.ErrBusy.Cause)
	}
	return m.Write(ctx, c, by)
}

// MayWait reports whether WriteThen may wait for the v3 database, to reserve room for the copy of a
// key. For a deletion it may have to count keys.
func (m *Member) MayWait(key string, deletes bool) bool {
	sharing := m.Machine.Sharing()
	return sharing.Any() && (deletes || m.Database().NearQuota()) && sharing.Published().Touches(path.Clean("/"+key))
}
