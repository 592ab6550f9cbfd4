//go:build long

package lives

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"pando/test/harness/cluster"
	"pando/test/harness/keys"
)

const (
	// attempt bounds one request. Its caller then tries again.
	attempt = 4 * time.Second
	// longTTL, in seconds, outlasts every life.
	longTTL = 24 * 60 * 60
)

// client sends single requests to one member, as root where the model has passwords. Unlike
// etcd's client it never repeats one, so its caller knows when an outcome is in doubt. Any
// goroutine may use it.
type client struct {
	pb.KVClient
	pb.LeaseClient
	pb.AuthClient
	pb.ClusterClient
	pb.MaintenanceClient
	pb.WatchClient
	v3lockpb.LockClient

	ctx      context.Context
	endpoint string
	model    *model
	http     *http.Client
	token    atomic.Pointer[string]
}

// newClient uses TLS unless secure is nil.
func newClient(t *testing.T, to *cluster.Member, secure *tls.Config, m *model) *client {
	c := &client{ctx: t.Context(), endpoint: to.Endpoint, model: m}
	c.http = &http.Client{Timeout: attempt, Transport: transportTo(to, secure)}
	security := insecure.NewCredentials()
	if secure != nil {
		security = credentials.NewTLS(secure)
	}
	_, address, _ := strings.Cut(to.Endpoint, "://")
	const redial = 100 * time.Millisecond
	conn, err := grpc.NewClient("passthrough:///"+address,
		grpc.WithTransportCredentials(security),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return to.Dial(ctx) }),
		grpc.WithUnaryInterceptor(c.intercept),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: redial, Multiplier: 1, MaxDelay: redial},
			MinConnectTimeout: attempt,
		}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		conn.Close()
		c.http.CloseIdleConnections()
	})
	c.KVClient, c.LeaseClient = pb.NewKVClient(conn), pb.NewLeaseClient(conn)
	c.AuthClient, c.ClusterClient = pb.NewAuthClient(conn), pb.NewClusterClient(conn)
	c.MaintenanceClient, c.WatchClient = pb.NewMaintenanceClient(conn), pb.NewWatchClient(conn)
	c.LockClient = v3lockpb.NewLockClient(conn)
	return c
}

func transportTo(m *cluster.Member, secure *tls.Config) *http.Transport {
	return &http.Transport{
		DialContext:         func(ctx context.Context, _, _ string) (net.Conn, error) { return m.Dial(ctx) },
		TLSClientConfig:     secure,
		MaxIdleConnsPerHost: 4,
	}
}

// anonymous is the option of a call without a login.
var anonymous grpc.CallOption = grpc.EmptyCallOption{}

// intercept bounds a call and logs in for it. Tokens end with a restart, so any failure drops it.
func (c *client) intercept(ctx context.Context, method string, request, reply any,
	conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption,
) error {
	ctx, cancel := context.WithTimeout(ctx, attempt)
	defer cancel()
	password := c.model.rootPassword(v3)
	if password == "" || slices.Contains(options, anonymous) {
		return invoke(ctx, method, request, reply, conn)
	}
	token := c.token.Load()
	if token == nil {
		r, err := c.Authenticate(ctx, &pb.AuthenticateRequest{Name: "root", Password: password}, anonymous)
		// Only this version lets v2's root log in here. The others do not need it.
		if ignore(err, rpctypes.ErrGRPCAuthNotEnabled) != nil {
			return err
		}
		token = new(r.GetToken())
		c.token.Store(token)
	}
	if *token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, *token)
	}
	err := invoke(ctx, method, request, reply, conn)
	if err != nil {
		c.token.Store(nil)
	}
	return err
}

// statusError is an HTTP answer other than 2xx. errors.Is compares it with a status.
type statusError int

func (s statusError) Error() string { return fmt.Sprintf("status %d", int(s)) }

const (
	errUnauthorized = statusError(http.StatusUnauthorized)
	errForbidden    = statusError(http.StatusForbidden)
	errNotFound     = statusError(http.StatusNotFound)
	errConflict     = statusError(http.StatusConflict)
	errGone         = statusError(http.StatusGone)
	errPrecondition = statusError(http.StatusPreconditionFailed)
	errUnavailable  = statusError(http.StatusServiceUnavailable)
)

func isAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}

// ignore drops the errors which say that an earlier attempt has done the work.
func ignore(err error, done ...error) error {
	if isAny(err, done...) {
		return nil
	}
	return err
}

// request sends an HTTP request as the root who may manage the server. A body is JSON.
func (c *client) request(method, target, body string) (*cluster.Reply, error) {
	return c.requestWith(c.model.rootPassword(v2), method, target, body)
}

// requestWith sends an HTTP request with a password for root, or as a stranger.
func (c *client) requestWith(password, method, target, body string) (*cluster.Reply, error) {
	return c.requestIn(c.ctx, password, method, target, body)
}

func (c *client) requestIn(ctx context.Context, password, method, target, body string) (*cluster.Reply, error) {
	req, err := http.NewRequestWithContext(ctx, method, c.endpoint+target, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	if password != "" {
		req.SetBasicAuth("root", password)
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	r := &cluster.Reply{Status: resp.StatusCode, Header: resp.Header}
	if r.Body, err = io.ReadAll(resp.Body); err == nil && r.Status >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %w: %s", method, target, statusError(r.Status), r.Body)
	}
	return r, err
}

// node sends a request of the v2 keys API, and returns the node of its answer.
func (c *client) node(method, key string, query ...string) (*keys.Node, error) {
	r, err := c.request(method, keys.Path(key, query...), "")
	if err != nil {
		return nil, err
	}
	var e keys.Event
	err = json.Unmarshal(r.Body, &e)
	return e.Node, err
}

// listing is a directory as one API of one member shows it.
type listing struct {
	keys    map[string]entry
	details map[string]string // by key: the fields that the model does not know
}

// list reads a directory linearizably. The member answers from its own copy.
func (c *client) list(a api, path string) (listing, error) {
	l := listing{map[string]entry{}, map[string]string{}}
	if a == v3 {
		r, err := c.Range(c.ctx, below(path))
		for _, kv := range r.GetKvs() {
			l.keys[string(kv.Key)] = entryOfV3(kv)
			l.details[string(kv.Key)] = kv.String()
		}
		return l, err
	}
	dir, err := c.node(http.MethodGet, path, "recursive", "true", "quorum", "true")
	if err != nil {
		return l, ignore(err, errNotFound)
	}
	dir.Leaves(func(n *keys.Node) {
		l.keys[n.Key] = entryOfV2(n)
		l.details[n.Key] = fmt.Sprintf("created %d, expires %v", n.CreatedIndex, n.Expiration)
	})
	return l, nil
}

func entryOfV2(n *keys.Node) entry {
	return entry{value: n.Value, version: int64(n.ModifiedIndex), timed: n.Expiration != nil}
}

func entryOfV3(kv *mvccpb.KeyValue) entry {
	return entry{value: string(kv.Value), version: kv.ModRevision, timed: kv.Lease != 0}
}

func below(path string) *pb.RangeRequest {
	return &pb.RangeRequest{Key: []byte(path + "/"), RangeEnd: []byte(path + "0")}
}

var errChanged = errors.New("the key is not at the expected version")

// swap replaces a key's entry if the key is still at a version, and returns the new version.
func (c *client) swap(a api, key string, version int64, to entry) (int64, error) {
	if a == v2 {
		return c.swapV2(key, version, to)
	}
	return c.swapV3([]byte(key), version, to)
}

func (c *client) swapV2(key string, version int64, to entry) (int64, error) {
	method, query := http.MethodDelete, []string{"prevIndex", fmt.Sprint(version)}
	if version == 0 {
		query = []string{"prevExist", "false"}
	}
	if to.value != "" {
		method, query = http.MethodPut, append(query, "value", to.value)
	}
	if to.timed {
		query = append(query, "ttl", fmt.Sprint(longTTL))
	}
	n, err := c.node(method, key, query...)
	if isAny(err, errPrecondition, errNotFound) {
		return 0, fmt.Errorf("%w: %v", errChanged, err)
	} else if err != nil {
		return 0, err
	}
	return int64(n.ModifiedIndex), nil
}

func (c *client) swapV3(key []byte, version int64, to entry) (int64, error) {
	put := &pb.PutRequest{Key: key, Value: []byte(to.value)}
	if to.timed {
		put.Lease = c.model.lease
	}
	op := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}}
	if to.value == "" {
		op.Request = &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: key}}
	}
	unchanged := &pb.Compare{
		Key: key, Target: pb.Compare_MOD, TargetUnion: &pb.Compare_ModRevision{ModRevision: version},
	}
	r, err := c.Txn(c.ctx, &pb.TxnRequest{Compare: []*pb.Compare{unchanged}, Success: []*pb.RequestOp{op}})
	if err == nil && !r.Succeeded {
		err = errChanged
	}
	return r.GetHeader().GetRevision(), err
}
