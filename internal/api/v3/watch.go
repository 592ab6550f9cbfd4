package v3

import (
	"cmp"
	"errors"
	"io"
	"time"
	"unsafe"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"pando/internal/api/grpcserver"
	"pando/internal/security/traffic"
	"pando/internal/v3db"
	"pando/internal/wait"
)

// noWatcher is the ID in answers that are about none, or about all.
const noWatcher = -1

type watchServer struct {
	service
	events eventCache
	pb.UnimplementedWatchServer
}

// watches are those of one stream. All but receive runs on the stream's goroutine.
type watches struct {
	s        *watchServer
	stream   pb.Watch_WatchServer
	requests chan *pb.WatchRequest

	call   *grpcserver.Call
	client *traffic.Client
	feed   *feed
	byID   map[int64]*watcher
	nextID int64 // from which one is chosen for a client that names none

	asks int              // how often progress may still be asked for, for a client that has asked once
	ask  <-chan time.Time // when to
}

// watcher is what a client wants to see of one watch.
type watcher struct {
	id       int64
	key, end []byte
	name     string // the bytes of key, not a copy
	filters  []mvcc.FilterFunc
	from     int64              // the revision at which the feed starts it
	created  int64              // the revision in the header of its creation
	next     int64              // the feed has got all its events before this revision
	rewinds  int                // see feed.rewind
	watched  *v3db.WatchedRange // while it runs
	inner    mvcc.WatchID       // see feed.running
	cost     int64              // in the budget
	permit   watchPermit

	previous, fragments bool
	progress            bool // it wants to hear that nothing has happened
	askedProgress       bool // mvcc's next report of its progress is for the client
	quiet               bool // nothing was sent since the last time
	cancelled           bool
}

// Watch implements pb.WatchServer.
func (w *watchServer) Watch(stream pb.Watch_WatchServer) error {
	if err := w.member.AwaitV3(stream.Context()); err != nil {
		return asStatus(err)
	}
	call := grpcserver.CallOf(stream.Context())
	all := &watches{
		s: w, stream: stream, requests: make(chan *pb.WatchRequest),
		call: call, feed: newFeed(w.core, call.Account()), byID: map[int64]*watcher{},
		client: traffic.ClientOf(stream.Context()),
	}
	defer all.close()
	broken := make(chan error, 1)
	go func() { // it ends with the stream, when this method has returned
		if err := all.receive(); err != nil {
			broken <- err
		}
	}()
	return all.serve(broken)
}

func (w *watches) close() {
	w.feed.close()
	for _, watch := range w.byID {
		w.client.EndWatch(&watch.name)
		w.s.options.Budget.CloseWatch(watch.cost)
	}
}

// receive hands requests on until the client has no more. Its watches go on then.
func (w *watches) receive() error {
	for {
		r, err := w.stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if !wait.Send(w.stream.Context(), w.requests, r) {
			return nil
		}
	}
}

// serve tells the client what happens until one of both ends it.
func (w *watches) serve(broken <-chan error) error {
	progress := time.NewTicker(w.s.options.ProgressInterval)
	defer progress.Stop()
	opened, recheck := w.s.db.Opened(), w.s.nextRecheck()
	for {
		var err error
		fresh, kept := w.feed.next()
		select {
		case <-opened:
			opened = nil
			err = w.open()
		case r := <-w.requests:
			if opened != nil && w.s.db.IsOpen() { // select may have taken either
				opened = nil
				err = w.open()
			}
			if err == nil {
				err = w.handle(r)
			}
		case r := <-fresh:
			err = w.tellFresh(r)
		case <-kept:
			err = w.tell(w.feed.pop())
		case <-w.feed.historyDue():
			err = w.catchUp()
		case <-recheck:
			recheck = w.s.nextRecheck()
			err = w.recheck()
		case <-w.feed.withheld.Ready():
			w.feed.noteWithheld()
		case <-w.feed.probeDue:
			w.feed.probe()
		case <-w.ask:
			w.askProgress()
		case <-progress.C:
			err = w.tellProgress()
		case err := <-broken:
			return asStatus(err)
		case <-w.stream.Context().Done():
			return rpctypes.ErrGRPCWatchCanceled
		}
		if err == nil {
			err = w.resume()
		}
		if err != nil {
			return err
		}
	}
}

// resume starts paused watches again, and repeats a request for progress that their pause has voided.
func (w *watches) resume() error {
	err := w.feed.resume()
	if w.feed.lostProgress && !w.feed.lags() {
		w.feed.lostProgress, w.asks = false, maxAsks
		w.askProgress()
	}
	return err
}

// open starts the watches that were created before there was a database.
func (w *watches) open() error {
	w.feed.source = w.s.db.KV().NewWatchStream()
	for _, watch := range w.byID {
		if err := w.permit(watch); err != nil {
			return err
		}
		if err := w.start(watch); err != nil {
			return asStatus(err)
		}
	}
	return nil
}

// start serves a new watch. One without a revision gets every event after that of its creation.
// mvcc reports no progress while a watch begins at a future revision. So the watch is given its
// revision only if that has been written meanwhile.
func (w *watches) start(watch *watcher) error {
	err := w.feed.start(watch)
	if err != nil || watch.from != 0 || w.s.db.KV().Rev() == watch.created {
		return err
	}
	w.feed.stop(watch)
	watch.from = watch.created + 1
	return w.feed.start(watch)
}

// permit checks that the client may read all keys of a watch, from the revision at which it starts.
// That revision may be history already: a share can have ended since the watch was created.
func (w *watches) permit(watch *watcher) error {
	if w.feed.source == nil {
		return nil
	}
	return w.s.authorizer.mayWatch(w.stream.Context(), watch, cmp.Or(watch.from, watch.created+1))
}

func (w *watches) handle(r *pb.WatchRequest) error {
	switch {
	case r.GetCreateRequest() != nil:
		return w.create(r.GetCreateRequest())
	case r.GetCancelRequest() != nil:
		return w.cancel(r.GetCancelRequest().WatchId)
	case r.GetProgressRequest() != nil && w.feed.source != nil:
		w.asks = maxAsks
		w.askProgress()
	case r.GetProgressRequest() != nil:
		return w.send(&pb.WatchResponse{Header: w.s.header(0), WatchId: noWatcher})
	}
	return nil
}

// cancel ends one watch, also one that a compaction has ended: until then mvcc counts it among those that have to catch up before
// the client is told how far they are.
func (w *watches) cancel(id int64) error {
	watch := w.byID[id]
	if watch == nil {
		return nil
	}
	w.remove(watch)
	return w.send(&pb.WatchResponse{Header: w.s.header(0), WatchId: id, Canceled: true})
}

func (w *watches) remove(watch *watcher) {
	watch.cancelled = true
	w.feed.stop(watch)
	w.feed.dequeue(watch)
	delete(w.byID, watch.id)
	w.client.EndWatch(&watch.name)
	w.s.options.Budget.CloseWatch(watch.cost)
}

// create begins one watch. The answer is sent before anything that the watch sees, because both are sent by this goroutine.
func (w *watches) create(r *pb.WatchCreateRequest) error {
	if len(r.Key) == 0 {
		r.Key = []byte{0} // the first key there can be
	}
	header := w.s.header(0) // a client that loses its connection begins again there, so the watch must not be ahead of it
	id, err := w.begin(r, header.Revision)
	if err != nil {
		w.logRefusal(r.Key, err)
		return w.send(&pb.WatchResponse{
			Header: header, WatchId: noWatcher, Created: true, Canceled: true, CancelReason: err.Error(),
		})
	}
	return w.send(&pb.WatchResponse{Header: header, WatchId: id, Created: true})
}

// logRefusal tells the log of a watch that the server refuses or cancels. Its stream continues.
func (w *watches) logRefusal(key []byte, err error) {
	w.s.callers.logRefusal(w.client, pb.Watch_Watch_FullMethodName, &pb.WatchCreateRequest{Key: key}, asStatus(err))
}

func (w *watches) begin(r *pb.WatchCreateRequest, revision int64) (id int64, err error) {
	watch := &watcher{
		id: r.WatchId, key: r.Key, name: unsafe.String(&r.Key[0], len(r.Key)), end: r.RangeEnd, filters: filters(r),
		from: r.StartRevision, created: revision, next: revision + 1,
		previous: r.PrevKv, fragments: r.Fragment, progress: r.ProgressNotify, quiet: true,
	}
	switch denied := w.permit(watch); {
	case r.StartRevision < 0:
		return 0, rpctypes.ErrCompacted
	case denied != nil:
		w.s.callers.recordRefusal(w.client, pb.Watch_Watch_FullMethodName, r, denied)
		return 0, denied
	case v3db.IsEmptyRange(r.Key, r.RangeEnd):
		return 0, mvcc.ErrEmptyWatcherRange
	case r.WatchId != 0 && w.byID[r.WatchId] != nil:
		return 0, mvcc.ErrWatcherDuplicateID
	}
	if watch.cost, err = w.s.options.Budget.OpenWatch(len(r.Key) + len(r.RangeEnd)); err != nil {
		return 0, err
	}
	for taken := r.WatchId == 0; taken; taken = w.byID[watch.id] != nil {
		watch.id = w.nextID
		w.nextID++
	}
	w.byID[watch.id] = watch
	w.client.BeginWatch(&watch.name)
	if w.feed.source != nil {
		if err = w.start(watch); err != nil {
			w.remove(watch)
		}
	}
	return watch.id, err
}

// filters returns one filter at most, however many the request lists.
func filters(r *pb.WatchCreateRequest) []mvcc.FilterFunc {
	if len(r.Filters) == 0 {
		return nil
	}
	var noPut, noDelete bool
	for _, f := range r.Filters {
		noDelete = noDelete || f == pb.WatchCreateRequest_NODELETE
		noPut = noPut || f != pb.WatchCreateRequest_NODELETE
	}
	return []mvcc.FilterFunc{func(e *mvccpb.Event) bool {
		return noPut && e.Type == mvccpb.Event_PUT || noDelete && e.Type == mvccpb.Event_DELETE
	}}
}

const (
	// maxAsks and askAgain bound how long a client waits that wants to know how far its watches are.
	maxAsks  = 100
	askAgain = 50 * time.Millisecond
)

// askProgress has the client told how far its watches are. That takes until each of them has caught up, and comes to nothing if
// one begins at a revision that there is not yet.
func (w *watches) askProgress() {
	w.asks--
	w.ask = nil
	if w.feed.lags() {
		w.feed.lostProgress = true
	} else if !w.feed.source.RequestProgressAll() && w.asks > 0 {
		w.ask = time.After(askAgain)
	}
}

// tellProgress tells watchers that have heard nothing for a while how far they are.
func (w *watches) tellProgress() error {
	for id, watch := range w.byID {
		switch {
		case !watch.progress || !watch.quiet:
		case w.feed.runs(watch):
			watch.askedProgress = true
			w.feed.source.RequestProgress(watch.inner)
		case w.feed.source == nil && watch.from <= v3db.FirstRevision:
			if err := w.send(&pb.WatchResponse{Header: w.s.header(v3db.FirstRevision), WatchId: id}); err != nil {
				return err
			}
		}
		watch.quiet = true
	}
	return nil
}
