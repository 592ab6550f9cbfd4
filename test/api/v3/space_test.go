package v3

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
	"pando/test/harness/timing"
)

// fillQuota puts a key again and again until there is no space, and returns the refusal.
func fillQuota(ctx context.Context, c *clientv3.Client) error {
	for value := strings.Repeat("x", 16<<10); ; {
		if _, err := c.Put(ctx, "big", value); err != nil {
			return err
		}
	}
}

const quota = 1 << 20

var smallQuota = []string{fmt.Sprintf("--quota-backend-bytes=%d", quota), "--auto-compaction-retention=0"}

// TestQuota: over the quota, puts are refused and what makes room goes on. When there is room, puts are taken without more ado.
func TestQuota(t *testing.T) {
	t.Parallel()
	s := start(t, "", smallQuota...)
	c := connect(t, s)
	ctx := server.Context(t)
	if err := fillQuota(ctx, c); !errors.Is(err, rpctypes.ErrNoSpace) {
		t.Fatal(err)
	}
	put := clientv3.OpPut("a", "1")
	for name, op := range map[string]clientv3.Op{
		"a put": put, "a transaction that may put": clientv3.OpTxn([]clientv3.Cmp{clientv3.Compare(clientv3.Version("none"), "=", 1)}, []clientv3.Op{put}, nil),
	} {
		if _, err := c.Do(ctx, op); !errors.Is(err, rpctypes.ErrNoSpace) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := c.Grant(ctx, 60); !errors.Is(err, rpctypes.ErrNoSpace) {
		t.Errorf("a lease: %v", err)
	}
	st, err := c.Status(ctx, s.Endpoint)
	if err != nil {
		t.Fatal(err)
	}
	if st.DbSizeQuota != quota || st.DbSizeInUse < quota*9/10 || len(st.Errors) != 1 || !strings.Contains(st.Errors[0], "alarm:NOSPACE") {
		t.Errorf("%+v", st)
	}
	if n := strings.Count(s.Log(), "delete keys and compact the history"); n != 1 {
		t.Errorf("the log says %d times what to do:\n%s", n, s.Log())
	}
	deleted, err := c.Delete(ctx, "big")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Put(ctx, "a", "1"); !errors.Is(err, rpctypes.ErrNoSpace) {
		t.Errorf("before the history is gone: %v", err)
	}
	if _, err := c.Compact(ctx, deleted.Header.Revision, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	for err = rpctypes.ErrNoSpace; errors.Is(err, rpctypes.ErrNoSpace); {
		_, err = c.Put(ctx, "a", "1")
	}
	if err != nil {
		t.Error(err)
	}
	if r, err := c.AlarmList(ctx); err != nil || len(r.Alarms) > 0 {
		t.Errorf("%+v, %v", r, err)
	}
}

// TestHistoryNeverFillsTheQuota: without a retention, the server makes room by itself.
func TestHistoryNeverFillsTheQuota(t *testing.T) {
	t.Parallel()
	s := start(t, "", fmt.Sprintf("--quota-backend-bytes=%d", quota), unhurried)
	c, value := connect(t, s), strings.Repeat("x", quota/16)
	for n := range 50 {
		if _, err := c.Put(server.Context(t), "big", value); err != nil {
			t.Fatalf("put %d: %v", n, err)
		}
	}
	s.AwaitLog(t, "compacting the history early")
	if strings.Contains(s.Log(), "takes no keys") {
		t.Errorf("the log tells of a refusal:\n%s", s.Log())
	}
}

// number is the ID of a member.
var number = regexp.MustCompile(`memberID:\d+`)

// TestAlarmsAreEtcds: etcdctl shows the same about a full Pando as about a full etcd.
func TestAlarmsAreEtcds(t *testing.T) {
	need.Long(t)
	t.Parallel()
	need.Test(t, need.Program("etcd", "etcdctl"))
	said := map[string]string{}
	for _, binary := range []string{"", "etcd"} {
		o := server.Options{Binary: binary, Args: append([]string{"--enable-v2"}, smallQuota...)}
		if binary == "" {
			o.Args[0] = "--enable-v3"
		}
		s := server.Start(t, o)
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		at := "--endpoints=" + s.Endpoint
		var all strings.Builder
		all.WriteString(server.RealEtcdctl(t, "3", at, "alarm", "list"))
		c := connect(t, s)
		for _, room := range []bool{false, false, true} { // an alarm that was disarmed comes back with the next put that is refused
			if err := fillQuota(ctx, c); !errors.Is(err, rpctypes.ErrNoSpace) {
				t.Fatal(err)
			}
			if room {
				makeRoom(ctx, t, c)
			}
			for _, what := range []string{"list", "disarm", "list"} {
				fmt.Fprintf(&all, "%s: %s\n", what, server.RealEtcdctl(t, "3", at, "alarm", what))
			}
		}
		said[binary] = number.ReplaceAllString(all.String(), "memberID:N")
	}
	if said[""] != said["etcd"] || !strings.Contains(said[""], "NOSPACE") {
		t.Errorf("got  %s\nwant %s", said[""], said["etcd"])
	}
}

// makeRoom forgets all but the latest revision.
func makeRoom(ctx context.Context, t *testing.T, c *clientv3.Client) {
	t.Helper()
	r, err := c.Get(ctx, "big")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Compact(ctx, r.Header.Revision, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Defragment(ctx, c.Endpoints()[0]); err != nil {
		t.Fatal(err)
	}
}

// awaitCompacted returns when a revision is forgotten.
func awaitCompacted(ctx context.Context, t *testing.T, c *clientv3.Client, revision int64) {
	t.Helper()
	for {
		_, err := c.Get(ctx, "k", clientv3.WithRev(revision))
		if errors.Is(err, rpctypes.ErrCompacted) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// TestRequestLimits: how large a request and a transaction may be is a setting, for JSON, too.
func TestRequestLimits(t *testing.T) {
	need.Long(t)
	t.Parallel()
	const limit = 10 << 20 // there is always one
	ctx := server.Context(t)
	for _, c := range []struct {
		args       []string
		bytes, ops int
	}{
		{nil, 1536 << 10, 128},
		{[]string{"--max-request-bytes=33554432", "--max-txn-ops=500"}, limit, 500},
	} {
		s := start(t, "", c.args...)
		client := content.ConnectWith(t, clientv3.Config{Endpoints: []string{s.Endpoint}, MaxCallSendMsgSize: 2 * limit})
		value := strings.Repeat("x", c.bytes-100)
		if _, err := client.Put(ctx, "k", value); err != nil {
			t.Errorf("%q: %v", c.args, err)
		}
		if _, err := client.Put(ctx, "k", value+value[:100]); !errors.Is(err, rpctypes.ErrRequestTooLarge) {
			t.Errorf("%q: a byte too many: %v", c.args, err)
		}
		if status, text := server.Post(t, s.Endpoint+"/v3/kv/put", `{"key":"aw==","value":"`+strings.Repeat("eHh4", len(value)/3)+`"}`); status != 200 {
			t.Errorf("%q: in JSON: %d %s", c.args, status, text)
		}
		ops := make([]clientv3.Op, c.ops+1)
		for i := range ops {
			ops[i] = clientv3.OpPut(fmt.Sprint(i), "")
		}
		if _, err := client.Txn(ctx).Then(ops[1:]...).Commit(); err != nil {
			t.Errorf("%q: %v", c.args, err)
		}
		if _, err := client.Txn(ctx).Then(ops...).Commit(); !errors.Is(err, rpctypes.ErrTooManyOps) {
			t.Errorf("%q: an operation too many: %v", c.args, err)
		}
	}
}

// TestProgressInterval: a quiet watch hears how far it is when the settings say.
func TestProgressInterval(t *testing.T) {
	t.Parallel()
	c := connect(t, start(t, "", "--experimental-watch-progress-notify-interval=200ms"))
	ctx := server.Context(t)
	put, err := c.Put(ctx, "a", "1")
	if err != nil {
		t.Fatal(err)
	}
	if r := <-c.Watch(ctx, "b", clientv3.WithProgressNotify()); !r.IsProgressNotify() || r.Header.Revision != put.Header.Revision {
		t.Errorf("%+v", r)
	}
}

// TestPings: a client that says nothing is sent a ping, and loses its connection if it does not answer.
func TestPings(t *testing.T) {
	t.Parallel()
	timing.Outrun(t, 500*time.Millisecond, func(timeout *timing.Timer) error { // it runs while the ping is being sent, too
		s := start(t, "", "--grpc-keepalive-interval=1s", "--grpc-keepalive-timeout="+timeout.Length.String())
		conn, err := net.Dial("tcp", strings.TrimPrefix(s.Endpoint, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		begun := time.Now()
		if err := conn.SetDeadline(begun.Add(patience)); err != nil {
			t.Fatal(err)
		}
		// HTTP/2's preface, and an empty frame of settings.
		if _, err := conn.Write([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00")); err != nil {
			t.Fatal(err)
		}
		var got bytes.Buffer
		if _, err := got.ReadFrom(conn); err != nil || time.Since(begun) < time.Second {
			t.Fatalf("after %v: %q, %v", time.Since(begun), got.Bytes(), err)
		}
		if ping := []byte("\x00\x00\x08\x06\x00\x00\x00\x00\x00"); !bytes.Contains(got.Bytes(), ping) {
			return fmt.Errorf("no ping in %q", got.Bytes())
		}
		return nil
	})
}
