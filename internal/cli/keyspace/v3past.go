package keyspace

import (
	"context"
	"errors"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// At returns the keys as they were at a revision, on the same connections.
func (v *V3) At(revision uint64) (*V3, error) {
	if int64(revision) <= 0 { // the server would show the present
		return nil, fmt.Errorf("there is no revision %d: the first one is 1, which has no keys", revision)
	}
	then := *v
	then.at = int64(revision)
	return &then, nil
}

// outOfReach says which revisions there are. No answer names the oldest, so it is searched for with
// a key that the client may read.
func (v *V3) outOfReach(ctx context.Context, key string) error {
	r, err := v.kv.Range(ctx, &pb.RangeRequest{Key: []byte(key), CountOnly: true})
	if err != nil {
		return err
	}
	gone, oldest := v.at, r.Header.GetRevision()
	if v.at > oldest {
		return fmt.Errorf("revision %d is in the future: the cluster is at %d", v.at, oldest)
	}
	for oldest-gone > 1 {
		middle := gone + (oldest-gone)/2
		_, err := v.kv.Range(ctx, &pb.RangeRequest{Key: []byte(key), CountOnly: true, Revision: middle})
		switch {
		case errors.Is(err, rpctypes.ErrCompacted):
			gone = middle
		case err != nil:
			return err
		default:
			oldest = middle
		}
	}
	return fmt.Errorf("revision %d has been compacted: the past reaches back to revision %d", v.at, oldest)
}
