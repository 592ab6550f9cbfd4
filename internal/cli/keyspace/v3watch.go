package keyspace

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"pando/client"
	"pando/internal/cli/v3conn"
	"pando/internal/wait"
)

const (
	firstPause = 100 * time.Millisecond
	maxPause   = 2 * time.Second
	// maxSilence is how long a watch's stream may deliver nothing before it is replaced.
	maxSilence = 40 * time.Second
	// allWatches is the watch ID of the response to a request for progress.
	allWatches = -1
	// maxNameBytes bounds the names that a watch remembers to tell deletions after a gap. Each
	// counts with nameOverhead.
	maxNameBytes = 16 << 20
	nameOverhead = 64
)

// follower is a watch that outlives its connections.
type follower struct {
	v    *V3
	key  string
	o    FollowOptions
	tell func(*client.Response) error

	next    int64 // the revision to go on with; 0: not known yet
	told    int   // how many events of that revision have been received
	latest  int64 // the highest revision that the cluster has had
	cluster uint64
	reached time.Time // when the cluster last answered

	listed    bool            // names has been filled
	names     map[string]bool // the keys that exist; nil: too many, or not needed
	nameBytes int
}

// finalError is an error after which nothing is tried again.
type finalError struct{ error }

// Follow implements Space. After a gap it tells changed keys as "set", and missing ones as "delete".
func (v *V3) Follow(ctx context.Context, key string, o FollowOptions, tell func(*client.Response) error) error {
	f := &follower{v: v, key: key, o: o, tell: tell, reached: time.Now(), listed: o.Strict || o.Known != nil}
	switch {
	case o.Known != nil:
		f.latest, f.next = int64(o.Known.Index), int64(o.Known.Index)+1
	case o.After > 0:
		f.next = int64(o.After) + 1
	}
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		reached := f.reached
		err := f.attempt(ctx)
		if final, ok := errors.AsType[finalError](err); ok {
			return final.error
		}
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err == nil:
			continue
		case client.IsRefusal(err), o.GiveUp > 0 && time.Since(f.reached) > o.GiveUp,
			o.Strict && f.latest == 0: // it has never begun
			return err
		case f.reached != reached:
			pause = firstPause
		}
		if o.Trouble != nil {
			o.Trouble(err)
		}
		if !wait.Sleep(ctx, pause/2+rand.N(pause)) { // not all who have lost a server come back at the same moment
			return context.Cause(ctx)
		}
	}
}

// attempt watches until the connection is lost, or a gap has been dealt with.
func (f *follower) attempt(ctx context.Context) error {
	s, now, err := f.locate(ctx)
	if err != nil {
		return err
	}
	if now.revision < f.latest || f.cluster != 0 && f.cluster != now.cluster {
		return f.gap(ctx, now, 0, fmt.Sprintf(
			"the cluster was restored or replaced: it is at revision %d, and was at %d", now.revision, f.latest))
	}
	f.latest, f.cluster = now.revision, now.cluster
	if f.next == 0 {
		f.next = now.revision + 1
	}
	if !f.listed {
		if _, err := f.list(ctx, true, func(*client.Node) error { return nil }); err != nil {
			return err
		}
		f.listed = true
		f.sayListed()
	}
	compacted, err := f.stream(ctx, s)
	if compacted == 0 {
		return err
	}
	return f.gap(ctx, now, f.next, fmt.Sprintf("the history was compacted up to revision %d, and the watch is at %d",
		compacted, f.next))
}

// locate finds the range to watch, and the state of the cluster. One range has both a key and what
// is below it, so that events keep their order. It also has keys such as /app.old, which are dropped.
func (f *follower) locate(ctx context.Context) (span, *reader, error) {
	r := &reader{v: f.v, o: ReadOptions{GetOptions: client.GetOptions{Quorum: true}}}
	spans := []span{{from: f.key}}
	if below := prefixSpan(Prefix(f.key)); f.o.Recursive && f.key == Root {
		spans = []span{below, prefixSpan(Root)}
	} else if f.o.Recursive {
		spans = []span{{f.key, below.end}, below}
	}
	if len(spans) == 1 {
		_, err := r.count(ctx, spans[0])
		return spans[0], r, err
	}
	_, err := r.probe(ctx, spans[0])
	if !denied(err) {
		return spans[0], r, err
	}
	if _, err = r.count(ctx, spans[1]); err == nil && f.cluster == 0 {
		if _, selfErr := r.probe(ctx, span{from: f.key}); selfErr == nil {
			f.v.warn("watching only keys that begin with " + Printable(spans[1].from) +
				": the key itself needs a watch of its own, because this user may not read its neighbours")
		}
	}
	return spans[1], r, err
}

// stream tells events until it fails. It returns the revision of a compaction that has overtaken it.
func (f *follower) stream(ctx context.Context, s span) (compacted int64, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := pb.NewWatchClient(f.v).Watch(ctx)
	if err != nil {
		return 0, err
	}
	create := &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{
		Key: []byte(s.from), RangeEnd: []byte(s.end), StartRevision: f.next,
		PrevKv: f.o.Known == nil, ProgressNotify: true, Fragment: true,
	}}
	_ = stream.Send(&pb.WatchRequest{RequestUnion: create}) // Recv has the reason for a failure
	for repeated, watching := f.told, false; ; watching = true {
		r, err := awaitResponse(stream, cancel)
		if watching {
			f.reached = time.Now()
		}
		switch {
		case err != nil && ctx.Err() != nil && watching: // a server may ignore the request for progress
			return 0, nil
		case err != nil: // the next read says whether it is for good
			return 0, fmt.Errorf("the watch has ended: %v", v3conn.StreamError(err))
		case r.CompactRevision != 0:
			return r.CompactRevision, nil
		case r.Canceled:
			return 0, fmt.Errorf("the server has cancelled the watch: %s", r.CancelReason)
		case r.WatchId == allWatches: // older etcds send this revision ahead of its events
		case len(r.Events) == 0 && !r.Created && f.told == 0: // a report of progress
			f.next = max(f.next, r.Header.GetRevision()+1)
		}
		f.latest = max(f.latest, r.Header.GetRevision())
		if err := f.receive(ctx, r, &repeated); err != nil {
			return 0, err
		}
	}
}

// awaitResponse asks a quiet stream for a sign of life, and cancels a stream that stays silent. gRPC's
// pings are not enough, because a gateway answers them in the place of a hung member.
func awaitResponse(stream pb.Watch_WatchClient, cancel func()) (*pb.WatchResponse, error) {
	asked := make(chan struct{})
	ask := time.AfterFunc(maxSilence/2, func() {
		defer close(asked)
		progress := &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}
		_ = stream.Send(&pb.WatchRequest{RequestUnion: progress}) // Recv has the reason for a failure
	})
	giveUp := time.AfterFunc(maxSilence, cancel)
	defer giveUp.Stop()
	r, err := stream.Recv()
	if !ask.Stop() {
		<-asked
	}
	return r, err
}

// receive tells the events of one response. A revision that was cut off between two fragments comes
// again from its beginning: repeated counts the events to skip.
func (f *follower) receive(ctx context.Context, r *pb.WatchResponse, repeated *int) error {
	var ttls ttlCache
	for _, e := range r.Events {
		if revision := e.Kv.GetModRevision(); revision != f.next {
			f.next, f.told, *repeated = revision, 0, 0
			if err := f.sayComplete(); err != nil {
				return err
			}
		}
		if *repeated > 0 {
			*repeated--
			continue
		}
		event := &client.Response{
			Action: "set", Node: nodeOf(e.Kv), PrevNode: nodeOf(e.PrevKv), Index: uint64(f.next),
		}
		if e.Type == mvccpb.Event_DELETE {
			event.Action = "delete"
		}
		if event.Node != nil && Within(event.Node.Key, f.key) {
			if f.o.TTLs {
				if err := ttls.fill(ctx, f.v, event.Node); err != nil {
					return err
				}
			}
			if err := f.say(event); err != nil {
				return err
			}
		}
		f.told++
	}
	if len(r.Events) == 0 || r.Fragment {
		return nil
	}
	f.next, f.told = f.next+1, 0
	return f.sayComplete()
}

func (f *follower) sayComplete() error {
	if f.o.Complete == nil {
		return nil
	}
	if err := f.o.Complete(); err != nil {
		return finalError{err}
	}
	return nil
}

func (f *follower) say(event *client.Response) error {
	f.remember(event.Node.Key, !IsRemoval(event))
	if err := f.tell(event); err != nil {
		return finalError{err}
	}
	return nil
}

func (f *follower) remember(key string, exists bool) {
	switch {
	case f.names == nil || f.names[key] == exists:
	case exists:
		f.names[key] = true
		if f.nameBytes += len(key) + nameOverhead; f.nameBytes > maxNameBytes {
			f.names = nil
		}
	default:
		delete(f.names, key)
		f.nameBytes -= len(key) + nameOverhead
	}
}

// list visits the keys that are followed, remembers their names, and returns their revision.
func (f *follower) list(ctx context.Context, namesOnly bool, visit func(*client.Node) error) (int64, error) {
	d := &directory{prefix: Prefix(f.key), v: f.v, o: ReadOptions{
		GetOptions: client.GetOptions{Quorum: true}, NoValues: namesOnly, TTLs: f.o.TTLs && !namesOnly,
	}}
	var err, failed error
	if f.o.Recursive {
		err = d.open(ctx, f.key)
	} else {
		d.self, err = d.key(ctx, f.key)
	}
	if err != nil {
		return 0, err
	}
	f.names, f.nameBytes = map[string]bool{}, 0
	err = d.sorted(ctx, func(n *client.Node, _ error) bool {
		f.remember(n.Key, true)
		failed = visit(n)
		return failed == nil && (f.names != nil || !namesOnly)
	})
	if errors.Is(err, errStop) || failed != nil {
		err = failed
	}
	return d.revision, err
}

// gap tells what has changed from a revision on, by comparing the keys with those it remembers.
func (f *follower) gap(ctx context.Context, now *reader, since int64, why string) error {
	switch {
	case f.o.Strict:
		return finalError{keyError(client.CodeCleared, why, now.revision)}
	case f.o.Known != nil:
		return finalError{fmt.Errorf("%w: %s", ErrGap, why)}
	case f.names == nil:
		f.v.warn(why + "; reading the keys again. There are too many to tell which were deleted")
	default:
		f.v.warn(why + "; reading the keys again")
	}
	gone, goneBytes := f.names, f.nameBytes
	revision, err := f.list(ctx, false, func(n *client.Node) error {
		if int64(n.ModifiedIndex) < since {
			return nil
		}
		return f.say(&client.Response{Action: "set", Node: n, Index: n.ModifiedIndex})
	})
	if err != nil {
		f.names, f.nameBytes = gone, goneBytes
		return err
	}
	if f.names == nil && gone != nil {
		f.v.warn("there are now too many keys to tell which were deleted")
	}
	for _, key := range slices.Sorted(maps.Keys(gone)) {
		if f.names == nil || f.names[key] {
			continue
		}
		n := &client.Node{Key: key, ModifiedIndex: uint64(revision)}
		if err := f.say(&client.Response{Action: "delete", Node: n, Index: n.ModifiedIndex}); err != nil {
			return err
		}
	}
	f.next, f.told, f.latest, f.cluster = revision+1, 0, revision, now.cluster
	f.sayListed()
	return nil
}

func (f *follower) sayListed() {
	if f.o.Listed != nil {
		f.o.Listed()
	}
}
