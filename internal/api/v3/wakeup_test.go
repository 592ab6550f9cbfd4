package v3

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.uber.org/zap"
	"google.golang.org/grpc/encoding"
	"google.golang.org/protobuf/proto"

	"pando/internal/api/grpcserver"
	"pando/internal/security/access"
	"pando/internal/security/budget"
	"pando/internal/v3db"
	"pando/raft"
	"pando/store"
	"pando/store/share"
	"pando/test/harness/moments"
	"pando/test/harness/must"
)

// A watch gets each event after the revision of its creation once, also if the first write of the
// cluster opens the database meanwhile.
func TestNoWakeUpIsLost(t *testing.T) {
	for _, open := range []bool{false, true} {
		for _, from := range []int64{0, writtenAt} {
			t.Run(fmt.Sprint("open=", open, ",from=", from), func(t *testing.T) {
				moments.Each(t, func(t *testing.T, m *moments.Moment) {
					synctest.Test(t, func(t *testing.T) { watchBesideAWrite(t, m, open, from) })
				})
			})
		}
	}
}

// writtenAt is the revision of a database's first write.
const writtenAt = 2

func watchBesideAWrite(t *testing.T, m *moments.Moment, open bool, from int64) {
	o := Options{Logger: zap.NewNop(), ProgressInterval: time.Hour}
	d := v3db.New(filepath.Join(t.TempDir(), "db"), share.New(store.New(store.Options{})), v3db.Options{Logger: o.Logger})
	defer d.Close()
	o.Guard = access.New(access.Options{V3: d.Users()})
	must.Succeed(t, d.Begin(0, 4, false))
	if open {
		must.Succeed(t, d.Open(5, 1))
	}
	m.Change = func() {
		if !open {
			must.Succeed(t, d.Open(5, 1))
		}
		applyAt(t, d, 6, &pb.InternalRaftRequest{Put: &pb.PutRequest{Key: []byte("k")}})
	}
	w := &interruptedWatch{Moment: m, request: &pb.WatchCreateRequest{Key: []byte("k"), StartRevision: from}}
	w.run(t, d, o)
	want := 1
	if from == 0 && w.created == writtenAt {
		want = 0
	}
	if w.events != want {
		t.Errorf("a watch that was created at revision %d got %d events", w.created, w.events)
	}
}

// interruptedWatch is the member and the stream of one watch. A write can come before any call.
type interruptedWatch struct {
	Member
	pb.Watch_WatchServer
	*moments.Moment
	pb.UnimplementedWatchServer
	server  *watchServer
	request *pb.WatchCreateRequest // nil once it has been received

	created int64
	events  int
}

// run serves the watch until the change has been made and all events have been sent.
func (w *interruptedWatch) run(t *testing.T, d *v3db.Database, o Options) {
	ctx, leave := context.WithCancel(t.Context())
	o.Budget = budget.New(budget.Options{Data: d.Size, Logger: o.Logger})
	c := &core{member: w, db: d, options: o, log: o.Logger}
	c.recheckDue.Store(new(make(chan struct{})))
	who := &callers{core: c}
	w.server = &watchServer{service: service{core: c, callers: who, authorizer: &authorizer{c, who, nil}}}
	rpc := grpcserver.New(grpcserver.Options{
		Budget: o.Budget, MessageBytes: o.messageBytes(), Codec: encoding.GetCodecV2("proto"),
		Sent: func(int) {}, Received: func(int) {},
	})
	pb.RegisterWatchServer(rpc, w)
	rpc.Start()
	defer rpc.Stop()
	must.Return(t)(pb.NewWatchClient(rpc.Inside()).Watch(ctx))
	synctest.Wait()
	w.Waiting()
	time.Sleep(time.Second) // mvcc lets late watches catch up on a timer
	leave()
	synctest.Wait()
}

func (w *interruptedWatch) Watch(stream pb.Watch_WatchServer) error {
	w.Watch_WatchServer = stream
	return w.server.Watch(w)
}

func (w *interruptedWatch) AwaitV3(context.Context) error {
	w.Call()
	return nil
}

func (w *interruptedWatch) Status() raft.Status {
	w.Call()
	return raft.Status{}
}

func (w *interruptedWatch) Recv() (*pb.WatchRequest, error) {
	request := w.request
	if request == nil {
		<-w.Context().Done()
		return nil, w.Context().Err()
	}
	w.Call()
	w.request = nil
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: request}}, nil
}

func (w *interruptedWatch) Send(r *pb.WatchResponse) error {
	w.Call()
	if r.Created {
		w.created = r.Header.Revision
	}
	encoded, err := proto.Marshal(r) // the server may have encoded the events already
	var received pb.WatchResponse
	err = errors.Join(err, proto.Unmarshal(encoded, &received))
	w.events += len(received.Events)
	return err
}
