package content

import (
	"context"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"pando/test/harness/must"
)

// V3 is what clients of etcd's v3 API can see of a server's data. Two servers that hold the same are equal, whatever the time:
// how long a lease still has is left out.
type V3 struct {
	Revision int64
	Keys     []string // a line for each, as of Revision
	Events   []string // all since the revision that ReadV3 got
	Leases   []string // with what they were granted, and their keys
	Hash     uint32   // HashKV at Revision
}

// Connect returns a client of the v3 API, which ends with the test.
func Connect(t testing.TB, endpoints ...string) *clientv3.Client {
	t.Helper()
	return ConnectWith(t, clientv3.Config{Endpoints: endpoints})
}

// ConnectWith is Connect for a client with a password, TLS or other settings.
func ConnectWith(t testing.TB, config clientv3.Config) *clientv3.Client {
	t.Helper()
	config.DialTimeout, config.Logger = requestTime, zap.NewNop()
	c, err := clientv3.New(config)
	must.Succeed(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

// Dial returns a gRPC connection without the retries and logins of etcd's client. It uses TLS
// unless secure is nil, and ends with the test.
func Dial(t testing.TB, endpoint string, secure *tls.Config, o ...grpc.DialOption) *grpc.ClientConn {
	t.Helper()
	security := insecure.NewCredentials()
	if secure != nil {
		security = credentials.NewTLS(secure)
	}
	_, address, _ := strings.Cut(endpoint, "://")
	conn, err := grpc.NewClient(address, append(o, grpc.WithTransportCredentials(security))...)
	must.Succeed(t, err)
	t.Cleanup(func() { conn.Close() })
	return conn
}

// ReadV3 takes the state of a server that nobody writes to, with its events since a revision.
func ReadV3(t testing.TB, endpoint string, since int64) V3 {
	t.Helper()
	c := Connect(t, endpoint)
	ctx, cancel := context.WithTimeout(context.Background(), requestTime)
	defer cancel()
	all, err := c.Get(ctx, "", clientv3.WithPrefix())
	if err != nil {
		t.Fatalf("all keys of %s: %v", endpoint, err)
	}
	s := V3{Revision: all.Header.Revision}
	for _, kv := range all.Kvs {
		s.Keys = append(s.Keys, kv.String())
	}
	hash, err := c.HashKV(ctx, endpoint, s.Revision)
	if err != nil {
		t.Fatalf("the hash of %s: %v", endpoint, err)
	}
	s.Hash = hash.Hash
	s.readLeases(t, ctx, c)
	if since <= s.Revision { // a watch from a later revision would wait in vain
		s.readEvents(t, ctx, c, endpoint, since)
	}
	s.EvenSpaces()
	return s
}

func (s *V3) readEvents(t testing.TB, ctx context.Context, c *clientv3.Client, endpoint string, since int64) {
	t.Helper()
	for w := range c.Watch(clientv3.WithRequireLeader(ctx), "", clientv3.WithPrefix(), clientv3.WithRev(since)) {
		if w.Err() != nil {
			t.Fatalf("the events of %s: %v", endpoint, w.Err())
		}
		for _, e := range w.Events {
			s.Events = append(s.Events, e.Type.String()+" "+e.Kv.String())
		}
		if w.Header.Revision >= s.Revision && len(w.Events) > 0 && w.Events[len(w.Events)-1].Kv.ModRevision == s.Revision {
			break
		}
	}
}

var wideGap = regexp.MustCompile(`  (\w+:)`)

// EvenSpaces leaves one space between the fields of a line. Protobuf's text has one or two spaces,
// depending on the program's hash, so a recorded state would otherwise differ at random.
func (s *V3) EvenSpaces() {
	for _, lines := range [][]string{s.Keys, s.Events} {
		for i, line := range lines {
			lines[i] = wideGap.ReplaceAllString(line, " $1")
		}
	}
}

func (s *V3) readLeases(t testing.TB, ctx context.Context, c *clientv3.Client) {
	t.Helper()
	leases, err := c.Leases(ctx)
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range leases.Leases {
		r, err := c.TimeToLive(ctx, l.ID, clientv3.WithAttachedKeys())
		if err != nil {
			t.Fatal(err)
		}
		slices.SortFunc(r.Keys, slices.Compare)
		s.Leases = append(s.Leases, fmt.Sprintf("%d of %d s: %q", l.ID, r.GrantedTTL, r.Keys))
	}
	slices.Sort(s.Leases)
}

// Differs says where another state is not the same, "" if it is.
func (s V3) Differs(o V3) string {
	if s.Revision != o.Revision || s.Hash != o.Hash {
		return fmt.Sprintf("revision %d with hash %d, and %d with %d", s.Revision, s.Hash, o.Revision, o.Hash)
	}
	for _, part := range []struct {
		what string
		a, b []string
	}{{"keys", s.Keys, o.Keys}, {"events", s.Events, o.Events}, {"leases", s.Leases, o.Leases}} {
		if !slices.Equal(part.a, part.b) {
			return fmt.Sprintf("%s:\n%q\n%q", part.what, part.a, part.b)
		}
	}
	return ""
}

// FillV3 writes n times, with leases that last.
func FillV3(t testing.TB, endpoint string, r *rand.Rand, n int) {
	t.Helper()
	c := Connect(t, endpoint)
	ctx, cancel := context.WithTimeout(context.Background(), requestTime)
	defer cancel()
	lease, err := c.Grant(ctx, int64(time.Hour/time.Second))
	if err != nil {
		t.Fatal(err)
	}
	for i := range n {
		key, value := fmt.Sprintf("filled/%d", r.IntN(20)), fmt.Sprint(i)
		switch r.IntN(5) {
		case 0:
			_, err = c.Delete(ctx, key)
		case 1:
			_, err = c.Put(ctx, key, value, clientv3.WithLease(lease.ID))
		case 2:
			_, err = c.Txn(ctx).If(clientv3.Compare(clientv3.Version(key), ">", 0)).
				Then(clientv3.OpPut(key, value), clientv3.OpPut(key+"/too", value)).Else(clientv3.OpPut(key, "first")).Commit()
		default:
			_, err = c.Put(ctx, key, value)
		}
		if err != nil {
			t.Fatalf("write %d at %s: %v", i, endpoint, err)
		}
	}
	if _, err := c.Put(ctx, "filled/last", fmt.Sprint(n)); err != nil {
		t.Fatal(err)
	}
}
