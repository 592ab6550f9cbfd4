package v3conn

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"pando/client"
	"pando/internal/network/endpoint"
	"pando/internal/network/endpoint/identity"
	"pando/internal/network/urls"
)

// pingEvery is how long a stream may be silent before the connection is tested. etcd closes
// connections that ask more often than every five seconds.
const pingEvery = 10 * time.Second

// link is the connection to one member.
type link struct {
	owner *Conn
	url   string // without a name and password
	cfg   client.Config
	spare *identity.Spare // nil if the user has named the endpoint
	conn  *grpc.ClientConn
	token atomic.Pointer[string]    // nil: not logged in; "": the cluster asks for no passwords
	led   atomic.Pointer[time.Time] // when checkLeader last succeeded
}

func newLink(cfg client.Config, address string) (*link, error) {
	u, err := url.Parse(address)
	if err != nil {
		return nil, err
	}
	if u.User != nil { // two clusters of one command may have different users
		cfg.Username = u.User.Username()
		cfg.Password, _ = u.User.Password()
	}
	u.User = nil
	transport, port := insecure.NewCredentials(), "80"
	if u.Scheme == "https" || u.Scheme == "unixs" {
		transport, port = currentTLS{credentials.NewTLS(cfg.TLS), cfg.TLS}, "443"
	}
	options := []grpc.DialOption{
		grpc.WithTransportCredentials(transport),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: pingEvery, Timeout: max(cfg.Timeout, pingEvery/2)}),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff: backoff.Config{
				BaseDelay: electionPause, Multiplier: 2, Jitter: 0.2, MaxDelay: time.Second,
			},
			MinConnectTimeout: 2 * cfg.Timeout,
		}),
	}
	target := net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), port))
	switch proxy, _ := http.ProxyFromEnvironment(&http.Request{URL: u}); {
	case endpoint.IsSocket(u):
		target = endpoint.SocketHost
		options = append(options, grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", u.Host+u.Path)
		}))
	case proxy == nil || u.Scheme != "https":
		dial := urls.Dialer(new(net.Dialer).DialContext) // otherwise gRPC goes through HTTPS_PROXY
		options = append(options, grpc.WithContextDialer(func(ctx context.Context, to string) (net.Conn, error) {
			return dial(ctx, "tcp", to)
		}))
	}
	conn, err := grpc.NewClient("passthrough:///"+target, options...)
	return &link{url: u.String(), cfg: cfg, conn: conn}, err
}

// currentTLS makes each handshake with the CAs that are trusted at that moment.
type currentTLS struct {
	credentials.TransportCredentials
	cfg *tls.Config
}

func (c currentTLS) ClientHandshake(ctx context.Context, host string, plain net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return credentials.NewTLS(endpoint.CurrentTLS(c.cfg)).ClientHandshake(ctx, host, plain)
}

// connect waits until the connection stands or has failed. The next call says why it failed.
func (e *link) connect(ctx context.Context) error {
	if e.owner.gateway != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, e.cfg.Timeout)
	defer cancel()
	for {
		e.conn.Connect()
		state := e.conn.GetState()
		if state != connectivity.Idle && state != connectivity.Connecting {
			return nil
		}
		if !e.conn.WaitForStateChange(ctx, state) {
			return &failure{url: e.url, cause: noAnswer(e.cfg.Timeout)}
		}
	}
}

// invoke sends a call with the token. It logs in again if the token is no longer good.
func (e *link) invoke(ctx context.Context, c *call) error {
	for attempt := 0; ; attempt++ {
		withToken, err := e.loggedIn(ctx)
		if err != nil {
			return err
		}
		if !c.repeatable() && e.owner.gateway == nil {
			err = e.checkLeader(withToken)
		}
		if err == nil {
			err = e.send(withToken, c)
		}
		if !e.needsLogin(c, err) || attempt == 2 {
			return err
		}
		e.token.Store(nil)
	}
}

// needsLogin reports whether a call has failed because its token is out of date, or may have failed
// because passwords were switched on after the last login. A reserved lease ID shows that with
// "permission denied" instead of "user name is empty".
func (e *link) needsLogin(c *call, err error) bool {
	changesLease := c.method == pb.Lease_LeaseGrant_FullMethodName || c.method == pb.Lease_LeaseRevoke_FullMethodName
	deniedLease := changesLease && errors.Is(err, rpctypes.ErrPermissionDenied)
	if deniedLease || errors.Is(err, rpctypes.ErrUserEmpty) {
		return e.cfg.Username != ""
	}
	return errors.Is(err, rpctypes.ErrInvalidAuthToken) || errors.Is(err, rpctypes.ErrAuthOldRevision)
}

// checkLeader spares a write the unknown outcome at a member that is cut off. The write itself cannot
// require a leader: that refusal may also come after it was proposed.
func (e *link) checkLeader(ctx context.Context) error {
	if last := e.led.Load(); last != nil && time.Since(*last) < time.Second {
		return nil
	}
	err := e.send(requireLeader(ctx), &call{
		method:  pb.Cluster_MemberList_FullMethodName,
		request: &pb.MemberListRequest{}, reply: &pb.MemberListResponse{},
	})
	if _, failed := errors.AsType[*failure](err); failed {
		return err
	}
	e.led.Store(new(time.Now()))
	return nil
}

// loggedIn returns a context with the token, if there is a name and the cluster asks for one.
func (e *link) loggedIn(ctx context.Context) (context.Context, error) {
	if e.cfg.Username == "" {
		return ctx, nil
	}
	token := e.token.Load()
	if token == nil {
		var reply pb.AuthenticateResponse
		err := e.send(ctx, &call{
			method: pb.Auth_Authenticate_FullMethodName, reply: &reply, options: []grpc.CallOption{Slow{}},
			request: &pb.AuthenticateRequest{Name: e.cfg.Username, Password: e.cfg.Password},
		})
		if err != nil && !errors.Is(err, rpctypes.ErrAuthNotEnabled) {
			return nil, err
		}
		token = &reply.Token
		e.token.Store(token)
	}
	if *token == "" {
		return ctx, nil
	}
	return metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, *token), nil
}

// send makes one attempt. The error is a *refusal or a *failure.
func (e *link) send(ctx context.Context, c *call) error {
	e.trace(c.method, c.request)
	if err := e.connect(ctx); err != nil {
		return err
	}
	timeout := e.cfg.Timeout
	if slices.Contains(c.options, grpc.CallOption(Slow{})) {
		timeout += slowTimeout
	}
	// A deadline would travel to the server, whose error might then come before ours.
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer time.AfterFunc(timeout, func() { cancel(noAnswer(timeout)) }).Stop()
	if c.repeatable() && c.needsLeader() {
		ctx = requireLeader(ctx)
	}
	sent, err := e.carry(ctx, c)
	if err == nil {
		e.owner.served.Store(true)
		return nil
	}
	if ctx.Err() != nil {
		return &failure{url: e.url, cause: context.Cause(ctx), final: sent && !c.repeatable()}
	}
	r := fromStatus(err, c.repeatable(), e.owner.served.Load())
	if r.verdict == endpoint.Refused {
		return r
	}
	return &failure{url: e.url, cause: r, final: sent && !r.verdict.Repeatable(c.repeatable())}
}

// carry reports whether the request may have arrived.
func (e *link) carry(ctx context.Context, c *call) (sent bool, err error) {
	if e.owner.gateway != nil {
		return e.post(ctx, c)
	}
	var reached peer.Peer // stays empty unless a stream was opened
	err = e.conn.Invoke(ctx, c.method, c.request, c.reply, append(slices.Clip(c.options), grpc.Peer(&reached))...)
	return reached.Addr != nil, err
}

func (e *link) openStream(ctx context.Context, desc *grpc.StreamDesc, method string,
	options []grpc.CallOption) (grpc.ClientStream, error) {
	withToken, err := e.loggedIn(ctx)
	if err == nil {
		e.trace(method, nil)
		err = e.connect(ctx)
	}
	if err != nil {
		return nil, err
	}
	stream, err := e.conn.NewStream(requireLeader(withToken), desc, method, options...)
	if err != nil {
		return nil, &failure{url: e.url, cause: StreamError(err)}
	}
	return stream, nil
}

// trace shows a call. Of the requests it shows only ranges: others have values or passwords.
func (e *link) trace(method string, request any) {
	if e.cfg.Trace == nil {
		return
	}
	body := ""
	if r, ok := request.(*pb.RangeRequest); ok {
		body = fmt.Sprintf("from %q to %q limit %d revision %d", r.Key, r.RangeEnd, r.Limit, r.Revision)
	}
	e.cfg.Trace("gRPC", e.url+method, body)
}
