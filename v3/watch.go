package v3

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/protobuf/proto"
)

// noWatcher is the ID in answers that are about none, or about all.
const noWatcher = -1

type watchServer struct {
	s *Server
	pb.UnimplementedWatchServer
}

// watches are those of one stream. All but receive runs on the stream's goroutine.
type watches struct {
	s        *Server
	stream   pb.Watch_WatchServer
	requests chan *pb.WatchRequest

	events  mvcc.WatchStream // nil while there is no database
	changes <-chan mvcc.WatchResponse
	early   []*pb.WatchCreateRequest // those that wait for it
	byID    map[mvcc.WatchID]*watcher

	asks int              // how often progress may still be asked for, for a client that has asked once
	ask  <-chan time.Time // when to
}

// watcher is what a client wants to see of one watch.
type watcher struct {
	key, end            []byte
	loggedIn            bool // a user has begun it
	previous, fragments bool
	progress            bool // it wants to hear that nothing has happened
	quiet               bool // nothing was sent since the last time
}

// Watch implements pb.WatchServer.
func (w *watchServer) Watch(stream pb.Watch_WatchServer) error {
	if err := w.s.member.AwaitV3(stream.Context()); err != nil {
		return asStatus(err)
	}
	all := &watches{s: w.s, stream: stream, requests: make(chan *pb.WatchRequest), byID: map[mvcc.WatchID]*watcher{}}
	broken := make(chan error, 1)
	go func() { // it ends with the stream, when this method has returned
		if err := all.receive(); err != nil {
			broken <- err
		}
	}()
	err := all.serve(broken)
	if all.events != nil {
		all.events.Close()
	}
	return err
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
		select {
		case w.requests <- r:
		case <-w.stream.Context().Done():
			return nil
		}
	}
}

// serve tells the client what happens until one of both ends it.
func (w *watches) serve(broken <-chan error) error {
	progress := time.NewTicker(w.s.options.ProgressInterval)
	defer progress.Stop()
	opened := w.s.db.Opened()
	for {
		var err error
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
		case e := <-w.changes:
			err = w.tell(e)
		case <-w.ask:
			w.askProgress()
		case <-progress.C:
			w.tellProgress()
		case err := <-broken:
			return asStatus(err)
		case <-w.stream.Context().Done():
			return rpctypes.ErrGRPCWatchCanceled
		case <-w.s.life.Done():
			return errStopped
		}
		if err != nil {
			return err
		}
	}
}

// open begins the watches that were asked for before there was a database. They have seen the first revision.
func (w *watches) open() error {
	w.events = w.s.db.kv.NewWatchStream()
	w.changes = w.events.Chan()
	for _, r := range w.early {
		r.StartRevision = max(r.StartRevision, firstRevision+1)
		if _, err := w.watch(r); err != nil {
			return asStatus(err)
		}
	}
	w.early = nil
	return nil
}

// watch begins a watch, if the client may read all of its keys. A user is not asked again while it lasts.
func (w *watches) watch(r *pb.WatchCreateRequest) (id mvcc.WatchID, err error) {
	ctx := w.stream.Context()
	loggedIn, err := w.s.mayWatch(ctx, r)
	if err != nil {
		return 0, err
	}
	end := r.RangeEnd
	switch {
	case len(end) == 0:
		end = nil // one key
	case toLast(end):
		end = []byte{}
	}
	id, err = w.events.Watch(ctx, mvcc.WatchID(r.WatchId), r.Key, end, r.StartRevision, filters(r)...)
	if err == nil {
		w.register(id, r, loggedIn)
	}
	return id, err
}

func (w *watches) register(id mvcc.WatchID, r *pb.WatchCreateRequest, loggedIn bool) {
	w.byID[id] = &watcher{
		key: r.Key, end: r.RangeEnd, loggedIn: loggedIn,
		previous: r.PrevKv, fragments: r.Fragment, progress: r.ProgressNotify, quiet: true,
	}
}

// toLast reports whether a range goes to the last key.
func toLast(end []byte) bool { return len(end) == 1 && end[0] == 0 }

func (w *watches) handle(r *pb.WatchRequest) error {
	switch {
	case r.GetCreateRequest() != nil:
		return w.create(r.GetCreateRequest())
	case r.GetCancelRequest() != nil:
		return w.cancel(mvcc.WatchID(r.GetCancelRequest().WatchId))
	case r.GetProgressRequest() != nil && w.events != nil:
		w.asks = maxAsks
		w.askProgress()
	case r.GetProgressRequest() != nil:
		return w.stream.Send(&pb.WatchResponse{Header: w.s.header(0), WatchId: noWatcher})
	}
	return nil
}

// cancel ends one watch, also one that a compaction has ended: until then mvcc counts it among those that have to catch up before
// the client is told how far they are.
func (w *watches) cancel(id mvcc.WatchID) error {
	known := w.byID[id] != nil
	delete(w.byID, id)
	if w.events != nil {
		known = w.events.Cancel(id) == nil
	}
	w.early = slices.DeleteFunc(w.early, func(r *pb.WatchCreateRequest) bool { return r.WatchId == int64(id) })
	if !known {
		return nil
	}
	return w.stream.Send(&pb.WatchResponse{Header: w.s.header(0), WatchId: int64(id), Canceled: true})
}

// create begins one watch. The answer is sent before anything that the watch sees, because both are sent by this goroutine.
func (w *watches) create(r *pb.WatchCreateRequest) error {
	if len(r.Key) == 0 {
		r.Key = []byte{0} // the first key there can be
	}
	header := w.s.header(0) // a client that loses its connection begins again there, so the watch must not be ahead of it
	id, err := w.begin(r)
	if err != nil {
		return w.stream.Send(&pb.WatchResponse{
			Header: header, WatchId: noWatcher, Created: true, Canceled: true, CancelReason: err.Error(),
		})
	}
	return w.stream.Send(&pb.WatchResponse{Header: header, WatchId: int64(id), Created: true})
}

func (w *watches) begin(r *pb.WatchCreateRequest) (mvcc.WatchID, error) {
	if r.StartRevision < 0 {
		return 0, rpctypes.ErrCompacted
	}
	if w.events != nil {
		return w.watch(r)
	}
	if len(r.RangeEnd) > 0 && !toLast(r.RangeEnd) && string(r.Key) >= string(r.RangeEnd) {
		return 0, mvcc.ErrEmptyWatcherRange
	}
	if r.WatchId != 0 && w.byID[mvcc.WatchID(r.WatchId)] != nil {
		return 0, mvcc.ErrWatcherDuplicateID
	}
	for w.byID[mvcc.WatchID(r.WatchId)] != nil {
		r.WatchId++ // the next one that is free, as for 0 in etcd
	}
	w.early = append(w.early, r)
	w.register(mvcc.WatchID(r.WatchId), r, false)
	return mvcc.WatchID(r.WatchId), nil
}

func filters(r *pb.WatchCreateRequest) (out []mvcc.FilterFunc) {
	for _, f := range r.Filters {
		without := mvccpb.Event_PUT
		if f == pb.WatchCreateRequest_NODELETE {
			without = mvccpb.Event_DELETE
		}
		out = append(out, func(e *mvccpb.Event) bool { return e.Type == without })
	}
	return out
}

// tell sends what a watch has seen.
func (w *watches) tell(e mvcc.WatchResponse) error {
	r := &pb.WatchResponse{
		Header: w.s.header(e.Revision), WatchId: int64(e.WatchID), Events: e.Events,
		CompactRevision: e.CompactRevision, Canceled: e.CompactRevision != 0,
	}
	watch := w.byID[e.WatchID]
	if watch == nil {
		if e.WatchID != noWatcher {
			return nil // it was cancelled a moment ago
		}
		return w.stream.Send(r)
	}
	if err := w.s.maySee(w.stream.Context(), watch, e.Events); err != nil {
		_ = w.events.Cancel(e.WatchID) // it exists
		delete(w.byID, e.WatchID)
		r.Events, r.Canceled, r.CancelReason = nil, true, err.Error()
		return w.stream.Send(r)
	}
	if r.Canceled {
		delete(w.byID, e.WatchID)
	}
	watch.quiet = watch.quiet && len(e.Events) == 0
	if watch.previous {
		w.addPrevious(r)
	}
	if watch.fragments {
		return w.sendFragments(r)
	}
	return w.stream.Send(r)
}

// addPrevious puts what each key was before into the events, which other watches share, so they are copied.
func (w *watches) addPrevious(r *pb.WatchResponse) {
	events := make([]*mvccpb.Event, len(r.Events))
	for i, e := range r.Events {
		events[i] = &mvccpb.Event{Type: e.Type, Kv: e.Kv}
		if e.Type == mvccpb.Event_PUT && e.Kv.CreateRevision == e.Kv.ModRevision {
			continue
		}
		was, err := w.s.db.kv.Range(context.Background(), e.Kv.Key, nil, mvcc.RangeOptions{Rev: e.Kv.ModRevision - 1})
		if err == nil && len(was.KVs) > 0 { // it may be compacted
			events[i].PrevKv = was.KVs[0]
		}
	}
	r.Events = events
}

// sendFragments sends an answer in pieces that are no larger than a request may be, if its events allow that.
func (w *watches) sendFragments(r *pb.WatchResponse) error {
	events := r.Events
	for {
		n, size := 0, 0
		for n < len(events) && (n == 0 || size+proto.Size(events[n]) < w.s.options.RequestBytes) {
			size += proto.Size(events[n])
			n++
		}
		piece := &pb.WatchResponse{
			Header: r.Header, WatchId: r.WatchId, Events: events[:n], CompactRevision: r.CompactRevision, Canceled: r.Canceled,
			Fragment: n < len(events),
		}
		if err := w.stream.Send(piece); err != nil || !piece.Fragment {
			return err
		}
		events = events[n:]
	}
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
	if !w.events.RequestProgressAll() && w.asks > 0 {
		w.ask = time.After(askAgain)
	}
}

// tellProgress tells watchers that have heard nothing for a while how far they are.
func (w *watches) tellProgress() {
	for id, watch := range w.byID {
		if watch.progress && watch.quiet && w.events != nil {
			w.events.RequestProgress(id)
		}
		watch.quiet = true
	}
}
