package bench

import (
	"bytes"
	"errors"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/internal/wait"
)

const (
	pageKeys     = 500 // as Kubernetes asks for
	leaseSeconds = 60
)

var workloadsV3 = map[string]workload{
	"get":        {about: "linearizable reads of random keys", step: getV3, reads: true},
	"sget":       {about: "the same, serializable", step: serializableGet, reads: true},
	"put":        {about: "writes of random keys", step: put},
	"txn":        {about: "Kubernetes' update; each client updates keys of its own", step: update, owned: true},
	"page":       {about: "500 keys from a random one on, and the count of the rest", step: page, reads: true},
	"count":      {about: "the count of all keys", step: countAll, reads: true},
	"list":       {about: "all keys in one answer", step: listV3, reads: true},
	"renew":      {about: "renewals; each client has a lease and a stream", step: renew},
	"lease":      {about: "a lease is granted, gets a key and is revoked", step: grantPutRevoke},
	"watch-one":  {about: "writes to one key that all watchers wait for, one write at a time", step: watchOne, watches: true},
	"watch-each": {about: "writes to keys with one watcher each", step: watchEach, watches: true},
	"fill":       {about: "writes each key once", step: create},
}

// keyV3 has a fixed length, so that keys are sorted by their numbers.
func (o *Options) keyV3(kind string, k int) []byte {
	return fmt.Appendf(nil, "%s/%s/%09d", o.Prefix, kind, k)
}

// putV3 writes a random value to the path, and returns the revision.
func (c *client) putV3(lease int64) (uint64, error) {
	var r pb.PutResponse
	if err := c.call(pb.KV_Put_FullMethodName, &pb.PutRequest{Key: c.req.path, Value: c.value(), Lease: lease}, &r); err != nil {
		return 0, err
	}
	revision := r.GetHeader().GetRevision()
	if revision <= c.revision {
		return 0, errors.New("put: the revision has not risen")
	}
	c.revision = revision
	return uint64(revision), nil
}

// read asks for the keys from first up to end, and checks that they come, as far as the request
// wants them.
func (c *client) read(first, end int, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	if r.Key = c.run.keyV3("keys", first); end > first+1 {
		r.RangeEnd = c.run.keyV3("keys", end)
	}
	answer, want := &pb.RangeResponse{}, end-first
	if err := c.call(pb.KV_Range_FullMethodName, r, answer); err != nil {
		return nil, err
	}
	if r.Limit > 0 {
		want = min(want, int(r.Limit))
	} else if r.CountOnly {
		want = 0
	}
	if answer.Count != int64(end-first) || len(answer.Kvs) != want || answer.More != (want < end-first && !r.CountOnly) {
		return nil, errors.New("range: keys are missing, or there are too many")
	}
	for i, kv := range answer.Kvs {
		if !bytes.Equal(kv.Key, c.run.keyV3("keys", first+i)) || len(kv.Value) != c.run.ValueSize && !c.run.Prepared {
			return nil, errors.New("range: a key or its value is not what was written")
		}
	}
	return answer, nil
}

func getV3(c *client, _ int64) error {
	k := c.anyKey()
	_, err := c.read(k, k+1, &pb.RangeRequest{})
	return err
}

func serializableGet(c *client, _ int64) error {
	k := c.anyKey()
	_, err := c.read(k, k+1, &pb.RangeRequest{Serializable: true})
	return err
}

func page(c *client, _ int64) error {
	first := c.random.IntN(max(1, c.run.Keys-pageKeys))
	_, err := c.read(first, c.run.Keys, &pb.RangeRequest{Limit: pageKeys})
	return err
}

func countAll(c *client, _ int64) error {
	_, err := c.read(0, c.run.Keys, &pb.RangeRequest{CountOnly: true})
	return err
}

func listV3(c *client, _ int64) error {
	_, err := c.read(0, c.run.Keys, &pb.RangeRequest{})
	return err
}

// update writes a key of the client's if it has the revision that the client knows, and otherwise
// reads it. Like swap, it asks for a revision that it does not know.
func update(c *client, _ int64) error {
	k := c.ownKey()
	key, known := c.run.keyV3("keys", k), &c.run.indexes[k]
	if *known == 0 {
		r, err := c.read(k, k+1, &pb.RangeRequest{})
		if err != nil {
			return err
		}
		*known = uint64(r.Kvs[0].ModRevision)
	}
	var r pb.TxnResponse
	err := c.call(pb.KV_Txn_FullMethodName, &pb.TxnRequest{
		Compare: []*pb.Compare{{Key: key, Target: pb.Compare_MOD, TargetUnion: &pb.Compare_ModRevision{ModRevision: int64(*known)}}},
		Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key, Value: c.value()}}}},
		Failure: []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: key}}}},
	}, &r)
	if *known = 0; err == nil && !r.Succeeded {
		err = errors.New("txn: the key has another revision than its last write was given")
	}
	if err == nil {
		*known = uint64(r.GetHeader().GetRevision())
	}
	return err
}

func (c *client) grant() (int64, error) {
	var r pb.LeaseGrantResponse
	err := c.call(pb.Lease_LeaseGrant_FullMethodName, &pb.LeaseGrantRequest{TTL: leaseSeconds}, &r)
	return r.ID, err
}

func grantPutRevoke(c *client, _ int64) error {
	lease, err := c.grant()
	if err != nil {
		return err
	}
	c.at("leased", c.number)
	put, err := c.putV3(lease)
	if err != nil {
		return err
	}
	var r pb.LeaseRevokeResponse
	err = c.call(pb.Lease_LeaseRevoke_FullMethodName, &pb.LeaseRevokeRequest{ID: lease}, &r)
	if err == nil && r.GetHeader().GetRevision() <= int64(put) {
		err = errors.New("LeaseRevoke: no key was deleted")
	}
	return err
}

// renew begins with a new lease and a new stream, and again after a failure.
func renew(c *client, _ int64) (err error) {
	if c.renewals == nil {
		if c.lease, err = c.grant(); err != nil {
			return err
		}
		if c.renewals, err = pb.NewLeaseClient(c.rpc).LeaseKeepAlive(c.rpc.loggedIn(c.hard)); err != nil {
			return err
		}
	}
	_ = c.renewals.Send(&pb.LeaseKeepAliveRequest{ID: c.lease}) // Recv has the error
	r, err := c.renewals.Recv()
	if err == nil && (r.ID != c.lease || r.TTL != leaseSeconds) {
		err = errors.New("the lease was not renewed")
	}
	if err != nil {
		_ = c.renewals.CloseSend() // it never fails
		c.renewals = nil
		return fmt.Errorf("LeaseKeepAlive: %w", err)
	}
	return nil
}

// watchV3 is watch for the v3 API. Each watcher has a stream, and asks for previous values as
// Kubernetes does. It ends at its first error.
func (c *crowd) watchV3(w *watcher, waits chan<- error) {
	c.turn <- struct{}{}
	stream, err := c.createWatch(w)
	<-c.turn
	waits <- err
	for revision := int64(0); err == nil; {
		if !wait.Send(c.ctx, c.parked, w) {
			return
		}
		var r *pb.WatchResponse
		if r, err = stream.Recv(); err == nil {
			revision, err = c.checkEvent(w, r, revision)
		}
		c.event(w, err)
	}
}

func (c *crowd) createWatch(w *watcher) (pb.Watch_WatchClient, error) {
	conn := c.run.rpcs[w.number%len(c.run.rpcs)]
	stream, err := pb.NewWatchClient(conn).Watch(conn.loggedIn(c.ctx))
	if err != nil {
		return nil, err
	}
	create := &pb.WatchCreateRequest{Key: w.req.path, PrevKv: true}
	_ = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}) // Recv has the error
	r, err := stream.Recv()
	if err == nil && (!r.Created || r.Canceled) {
		err = fmt.Errorf("the watch was refused: %s", r.CancelReason)
	}
	return stream, err
}

// checkEvent returns the revision of the event. last is that of the one before, or 0.
func (c *crowd) checkEvent(w *watcher, r *pb.WatchResponse, last int64) (int64, error) {
	if len(r.Events) != 1 {
		return 0, fmt.Errorf("an answer has %d events for one write", len(r.Events))
	}
	e := r.Events[0]
	switch {
	case !bytes.Equal(e.Kv.GetKey(), w.req.path) || len(e.Kv.Value) != c.run.ValueSize:
		return 0, errors.New("an event is not what was written")
	case last > 0 && e.PrevKv.GetModRevision() != last:
		return 0, errors.New("an event does not follow the one before")
	}
	return e.Kv.ModRevision, nil
}
