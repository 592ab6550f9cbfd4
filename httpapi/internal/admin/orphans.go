package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"sync"
	"time"

	"pando/httpapi/internal/wire"
	"pando/store"
)

// orphansAtOnce is how many orphans are written at a time.
const orphansAtOnce = 256

// changedSince are the errors for an orphan that a client has written or deleted.
var changedSince = []int{store.CodeKeyNotFound, store.CodeCompareFailed, store.CodeNotFile, store.CodeNotDir}

// expireOrphans lets the orphans of an ended share expire. These are ordinary writes, which any
// release can apply. The member makes them in its own name, also if the client has gone away.
func (s *Shares) expireOrphans(orphans []store.Orphan) error {
	for batch := range slices.Chunk(orphans, orphansAtOnce) {
		errs := make([]error, len(batch))
		var writes sync.WaitGroup
		for i, o := range batch {
			writes.Go(func() { errs[i] = s.expire(context.Background(), o) })
		}
		writes.Wait()
		if err := cmp.Or(errs...); err != nil {
			cause := fmt.Sprintf("the share has ended, but keys that expired through the other API may now be permanent: %v", err)
			return &wire.Failure{Status: http.StatusConflict, Cause: cause}
		}
	}
	return nil
}

// expire leaves an orphan alone if it has been written or deleted since.
func (s *Shares) expire(ctx context.Context, o store.Orphan) error {
	now, err := s.Clock.Await(ctx)
	if err != nil {
		return err
	}
	if o.InV3 && s.LeaseKey == nil {
		return errors.New("the v3 API is switched off here, by --enable-v3=false")
	}
	if o.InV3 {
		left := time.Unix(0, o.Expiration).Sub(now)
		return s.LeaseKey(ctx, o.Key, int64(o.Index), int64(math.Ceil(left.Seconds())))
	}
	ttl := min(time.Duration(o.LeaseTTL)*time.Second, time.Duration(math.MaxInt64-now.UnixNano()))
	result, err := s.Server.Do(ctx, store.Command{
		Method: store.MethodPut, Path: store.KeysPrefix + o.Key, Val: o.Value, PrevIndex: o.Index, Expiration: now.Add(ttl).UnixNano(),
	})
	if result.Err != nil && !slices.Contains(changedSince, result.Err.Code) {
		return result.Err
	}
	return err
}
