package keysapi_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"

	"pando/httpapi"
	"pando/httpapi/internal/wire"
	"pando/internal/logging"
	"pando/internal/security/access"
	"pando/raft"
	"pando/store"
	"pando/test/harness/apitest"
)

// slowServer takes its time, on a clock that the test moves, and says where it went.
type slowServer struct {
	*apitest.Member
	clock *time.Time
}

func (s *slowServer) Write(ctx context.Context, c store.Command, _ *access.Admission) (store.Result, raft.Timing, error) {
	*s.clock = s.clock.Add(3 * time.Second)
	result, err := s.Do(ctx, c)
	return result, raft.Timing{Queue: time.Second, Commit: 1500 * time.Millisecond, Apply: 500 * time.Millisecond}, err
}

func TestSlowRequests(t *testing.T) {
	clock := apitest.Time
	core, logs := observer.New(zapcore.DebugLevel)
	o := &apitest.Observer{}
	options := httpapi.Options{Now: func() time.Time { return clock }, Slow: time.Second, Logger: zap.New(core), Observer: o}
	s := &slowServer{apitest.NewMember(t, store.Options{Now: options.Now}), &clock}
	g := &apitest.Rig{Member: s.Member, Handler: apitest.NewHandler(s, options)}
	g.Request("GET", "/v2/keys/a", "")
	if n := logs.Len(); n != 0 {
		t.Fatalf("%d lines about requests that are not slow: %v", n, logs.All())
	}
	const burst, writes = 30, 100
	for range writes {
		g.Request("PUT", "/v2/keys/a", "value=1")
	}
	g.Request("GET", "/v2/keys/a?wait=true&waitIndex=4", "")
	// The clock of the limit is the real one: on a slow machine a few more lines get through.
	if n := logs.Len(); n < burst || n >= writes || o.SlowRequests != writes {
		t.Errorf("%d lines and %d counts of %d slow requests", n, o.SlowRequests, writes)
	}
	line := logs.All()[0]
	fields := line.ContextMap()
	for name, want := range map[string]any{
		"method": "PUT", "path": "/v2/keys/a", "status": int64(201), "took": 3 * time.Second, "request": time.Duration(0),
		"queue": time.Second, "fsync+network": 1500 * time.Millisecond, "apply": 500 * time.Millisecond, "log": 3 * time.Second, "encode": time.Duration(0),
	} {
		if fields[name] != want {
			t.Errorf("%s is %v, want %v", name, fields[name], want)
		}
	}
	long := "/v2/keys/" + strings.Repeat("x", 10_000)
	logs.TakeAll()
	g = &apitest.Rig{Member: s.Member, Handler: apitest.NewHandler(s, options)}
	g.Request("PUT", long, "")
	if path := logs.All()[0].ContextMap()["path"]; path != long[:logging.MaxText] {
		t.Errorf("%v is logged of a long path", path)
	}
	if line.Level != zapcore.WarnLevel || line.Message != "slow request" {
		t.Errorf("%v %q", line.Level, line.Message)
	}
}

// expiring is a member whose commands all run out of time.
type expiring struct{ *apitest.Member }

func (expiring) Write(ctx context.Context, _ store.Command, _ *access.Admission) (store.Result, raft.Timing, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Millisecond)
	defer cancel()
	<-ctx.Done()
	return store.Result{}, raft.Timing{}, &wire.Failure{Status: http.StatusInternalServerError, Cause: "etcdserver: request timed out"}
}

// A timeout passes in a goroutine of its own, which still has the context of a command in its hands when that has been answered.
func TestManyTimeouts(t *testing.T) {
	h := apitest.NewHandler(expiring{apitest.NewMember(t, store.Options{})}, httpapi.Options{})
	var clients sync.WaitGroup
	for range 100 {
		clients.Go(func() {
			for range 50 {
				r := httptest.NewRequest("PUT", "/v2/keys/a?value=1", nil).WithContext(t.Context())
				w := httptest.NewRecorder()
				if h.ServeHTTP(w, r); w.Code != 500 {
					t.Errorf("%d", w.Code)
				}
			}
		})
	}
	clients.Wait()
}

// The timeline already lists such a request as failed.
func TestTimeoutIsNotListedAsSlow(t *testing.T) {
	core, logs := observer.New(zapcore.WarnLevel)
	m := apitest.NewMember(t, store.Options{})
	g := &apitest.Rig{Member: m, Handler: apitest.NewHandler(expiring{m}, httpapi.Options{Slow: time.Nanosecond, Logger: zap.New(core)})}
	g.Request("GET", "/v2/keys/missing", "")
	g.Request("PUT", "/v2/keys/a", "value=1")
	omitted := logs.FilterMessage("slow request").FilterField(logging.MarkOmit).All()
	if len(omitted) != 1 || omitted[0].ContextMap()["method"] != "PUT" {
		t.Errorf("the timeline omits %v, want only the PUT", omitted)
	}
}
