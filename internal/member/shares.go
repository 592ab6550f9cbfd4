package member

import (
	"context"
	"fmt"
	"path"
	"slices"

	"pando/internal/compat"
	"pando/internal/history/traffic"
	"pando/internal/member/outcome"
	"pando/internal/v3db"
	"pando/share"
	"pando/store"
)

// beginShare carries out a command of share.Begins: in steps if the directory is large and all
// members know how.
func (m *Member) beginShare(ctx context.Context, c store.Command) (store.Result, error) {
	if err := m.ReadBarrier(ctx); err != nil { // the directory is measured here
		return store.Result{}, err
	}
	room, refusal := v3db.ReserveShare(m.Database(), &c)
	if refusal != nil {
		return store.Result{Err: m.Quota.Refused(refusal)}, nil
	}
	defer m.Quota.Release(room)
	if !compat.Published(m.View()).FullShares() || !m.Database().Large(c.Path) {
		return m.doOnce(ctx, c)
	}
	result, err := m.doOnce(ctx, share.BeginsInSteps(c.Path, c.PrevValue))
	if err != nil || result.Err != nil {
		return result, err
	}
	if result, err = m.CompleteShare(c.Path, traffic.ClientOf(ctx)); err != nil {
		cause := fmt.Sprintf("%v. Sharing %s has begun, and goes on as soon as it can", err, c.Path)
		return result, outcome.New(outcome.InDoubt, cause)
	}
	return result, nil
}

// CompleteShare proposes one step after the other until a directory is shared or refused.
func (m *Member) CompleteShare(dir string, client *traffic.Client) (store.Result, error) {
	ctx := traffic.WithClient(m.life, client)
	for m.life.Err() == nil {
		result, err := m.doOnce(ctx, share.Steps(dir))
		if err != nil || result.Err != nil || slices.Contains(m.View().CompleteShares(), dir) {
			return result, err
		}
	}
	return store.Result{}, outcome.ErrStopped
}

// repeatIfBusy repeats a write that a pending share has refused, and returns any other result as it is.
func (m *Member) repeatIfBusy(ctx context.Context, c store.Command, result store.Result) (store.Result, error) {
	if result.Err != share.ErrBusy {
		return result, nil
	}
	if !m.Database().AwaitShare(m.life) {
		return store.Result{}, outcome.New(outcome.Unavailable, share.ErrBusy.Cause)
	}
	return m.Do(ctx, c)
}

// MayWait reports whether DoThen may wait for the v3 database, to reserve room for the copy of a
// key. For a deletion it may have to count keys.
func (m *Member) MayWait(key string, deletes bool) bool {
	sharing := m.Machine.Sharing()
	return sharing.Any() && (deletes || m.Database().NearQuota()) && sharing.Published().Touches(path.Clean("/"+key))
}
