package clients

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"pando/test/harness/cluster/history"
)

// errNotSent marks the error of a request that has not reached the server.
var errNotSent = errors.New("not sent")

// session is one identity's connections to one member. Any goroutine may use it.
type session struct {
	url      string
	password func(...history.API) string
	http     *http.Client
	grpc     *grpc.ClientConn
	token    atomic.Pointer[string] // of the v3 API; nil before a login
}

func noPassword(...history.API) string { return "" }

// anonymous is the address without root's certificate.
func (a Address) anonymous() Address {
	if a.TLS != nil {
		a.TLS = &tls.Config{RootCAs: a.TLS.RootCAs, InsecureSkipVerify: a.TLS.InsecureSkipVerify}
	}
	return a
}

func newSession(a Address, password func(...history.API) string) *session {
	dial := func(ctx context.Context, _ string) (net.Conn, error) {
		conn, err := a.Dial(ctx)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errNotSent, err)
		}
		return conn, nil
	}
	s := &session{url: a.URL, password: password, http: &http.Client{Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			return dial(ctx, address)
		},
		TLSClientConfig:     a.TLS,
		MaxIdleConnsPerHost: 16,
	}}}
	security := insecure.NewCredentials()
	if a.TLS != nil {
		security = credentials.NewTLS(a.TLS)
	}
	_, address, _ := strings.Cut(a.URL, "://")
	retries := backoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 1.5, MaxDelay: 2 * time.Second}
	var err error
	s.grpc, err = grpc.NewClient("passthrough:///"+address,
		grpc.WithTransportCredentials(security), grpc.WithContextDialer(dial),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: retries, MinConnectTimeout: readTimeout}))
	if err != nil {
		panic(err) // the options are wrong
	}
	return s
}

// redial prepares for a new process, which knows no token.
func (s *session) redial() {
	s.token.Store(nil)
	s.grpc.ResetConnectBackoff()
}

func (s *session) close() {
	s.grpc.Close()
	s.http.CloseIdleConnections()
}

// send makes a request of the v2 API. The root of either API may manage the server.
func (s *session) send(ctx context.Context, method, target, body string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, s.url+target, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if password := s.password(history.V2, history.V3); password != "" {
		r.SetBasicAuth("root", password)
	}
	return s.http.Do(r)
}

// withToken makes a call of the v3 API. It logs in first if that API is protected; the token is "" if
// not. Tokens expire, so any failure drops the token.
func (s *session) withToken(ctx context.Context, call func(ctx context.Context, token string) error) error {
	password := s.password(history.V3)
	if password == "" {
		return call(ctx, "")
	}
	token := s.token.Load()
	if token == nil {
		login := &pb.AuthenticateRequest{Name: "root", Password: password}
		r, err := pb.NewAuthClient(s.grpc).Authenticate(ctx, login)
		if err != nil {
			return fmt.Errorf("%w: %w", errNotSent, err)
		}
		token = &r.Token
		s.token.Store(token)
	}
	err := call(metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, *token), *token)
	if err != nil {
		s.token.Store(nil)
	}
	return err
}

// Invoke implements grpc.ClientConnInterface, with a login.
func (s *session) Invoke(ctx context.Context, method string, request, reply any, _ ...grpc.CallOption) error {
	return s.withToken(ctx, func(ctx context.Context, _ string) error {
		var reached peer.Peer
		err := s.grpc.Invoke(ctx, method, request, reply, grpc.Peer(&reached))
		if err != nil && reached.Addr == nil {
			return fmt.Errorf("%w: %w", errNotSent, err)
		}
		return err
	})
}

// NewStream implements grpc.ClientConnInterface. Its caller logs in, by withToken.
func (s *session) NewStream(ctx context.Context, d *grpc.StreamDesc, method string,
	o ...grpc.CallOption,
) (grpc.ClientStream, error) {
	return s.grpc.NewStream(ctx, d, method, o...)
}
