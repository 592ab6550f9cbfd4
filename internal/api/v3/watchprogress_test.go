package v3

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/test/harness/must"
	"pando/test/harness/seeds"
)

// A client that reconnects continues each watch behind the last report of progress.
func TestNoProgressOvertakesTheHistoryOfANewWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newWatchedKeys(t, seeds.Rand(t))
		k.put(0)
		progress := requestProgress()
		for range 200 { // the stream takes a queued report and a queued request in random order
			stream, err := k.client.Watch(t.Context())
			must.Succeed(t, err)
			for _, r := range []*pb.WatchRequest{createWatch(1, 0), progress, progress, progress, createWatch(0, 1)} {
				must.Succeed(t, stream.Send(r))
			}
			created, hasEvent, hasReport := 0, false, false
			for !hasEvent || !hasReport {
				r, err := stream.Recv()
				must.Succeed(t, err)
				switch {
				case r.Created:
					created++
				case len(r.Events) > 0:
					hasEvent = true
				case created == 2 && !hasEvent:
					t.Fatalf("revision %d is reported before its event", r.Header.Revision)
				default:
					hasReport = true
				}
			}
		}
	})
}

// mvcc reports no progress while a watch begins in the future, so a dropped report would not come again.
func TestAWatchFromTheNextRevisionKeepsAnEarlierReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newWatchedKeys(t, seeds.Rand(t))
		k.put(0)
		progress, next := requestProgress(), k.db.Revision()+1
		for range 1000 { // the report is rarely still queued when the watch begins
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			stream, err := k.client.Watch(ctx)
			must.Succeed(t, err)
			requests := []*pb.WatchRequest{createWatch(1, 0), progress, progress, progress, createWatch(0, next)}
			for _, r := range requests {
				must.Succeed(t, stream.Send(r))
			}
			for range requests { // each gets one response
				_, err := stream.Recv()
				must.Succeed(t, err)
			}
			cancel()
		}
	})
}

func createWatch(name int, from int64) *pb.WatchRequest {
	r := &pb.WatchCreateRequest{Key: watchedName(name), StartRevision: from}
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: r}}
}

func requestProgress() *pb.WatchRequest {
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}}
}
