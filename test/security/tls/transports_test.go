package tls

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"pando/test/harness/certs"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// mutual is a server that demands certificates, and has a revocation list.
type mutual struct {
	*authorities
	*server.Server
	root certs.Pair
	list string
}

func startMutual(t *testing.T) mutual {
	a := newAuthorities(t)
	m := mutual{authorities: a, root: a.ca.Sign(t, certs.Leaf{Name: "root"}), list: t.TempDir() + "/crl.pem"}
	certs.Copy(t, m.list, a.ca.Revoke(t))
	m.Server = server.Start(t, server.Options{TLS: trusting(a.ca, m.root), Args: []string{
		"--enable-v3", "--cert-file", a.server.Cert, "--key-file", a.server.Key, "--trusted-ca-file", a.ca.File,
		"--client-cert-auth", "--client-crl-file", m.list,
	}})
	return m
}

func (m mutual) rpc(t *testing.T, as certs.Pair) *grpc.ClientConn {
	return content.Dial(t, m.Endpoint, trusting(m.ca, as))
}

// proxied makes a connection look like a proxy's, if it is the context of its first call.
func proxied(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "via", "2 proxy")
}

// TestCertificateNamesTheUserOnEachTransport: a library gets gRPC's own transport, a proxy net/http.
func TestCertificateNamesTheUserOnEachTransport(t *testing.T) {
	t.Parallel()
	m, ctx := startMutual(t), t.Context()
	auth := pb.NewAuthClient(m.rpc(t, m.root))
	_, added := auth.UserAdd(ctx, &pb.AuthUserAddRequest{Name: "root", Password: "secret"})
	_, granted := auth.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"})
	_, enabled := auth.AuthEnable(ctx, &pb.AuthEnableRequest{})
	must.Succeed(t, added, granted, enabled)
	for _, byProxy := range []bool{false, true} {
		if byProxy {
			ctx = proxied(ctx)
		}
		var header metadata.MD
		put := &pb.PutRequest{Key: []byte("k")}
		if _, err := pb.NewKVClient(m.rpc(t, m.root)).Put(ctx, put, grpc.Header(&header)); err != nil {
			t.Errorf("root, by a proxy %t: %v", byProxy, err)
		}
		if byNetHTTP := len(header["trailer"]) > 0; byNetHTTP != byProxy { // only net/http announces them
			t.Errorf("by a proxy %t, the headers are %v", byProxy, header)
		}
		if _, err := pb.NewKVClient(m.rpc(t, m.good)).Put(ctx, put); !errors.Is(err, rpctypes.ErrGRPCPermissionDenied) {
			t.Errorf("somebody else, by a proxy %t: %v", byProxy, err)
		}
	}
}

// onlyHTTP2 offers nothing else in its handshake, as proxies do.
func onlyHTTP2(config *tls.Config) *http.Client {
	var protocols http.Protocols
	protocols.SetHTTP2(true)
	config.NextProtos = []string{"h2"}
	return &http.Client{Timeout: server.Patience, Transport: &http.Transport{
		Protocols: &protocols, DialTLSContext: (&tls.Dialer{Config: config}).DialContext,
	}}
}

// TestOneConnectionMixesBothAPIs begins with a call that has all the headers of a gRPC library.
func TestOneConnectionMixesBothAPIs(t *testing.T) {
	t.Parallel()
	m := startMutual(t)
	c := onlyHTTP2(trusting(m.ca, m.good))
	for range 2 {
		r, _ := http.NewRequest("POST", m.Endpoint+pb.Maintenance_Status_FullMethodName, strings.NewReader("\x00\x00\x00\x00\x00"))
		r.Header = http.Header{"Content-Type": {"application/grpc"}, "User-Agent": {"grpc-go/1.83.2"}, "Te": {"trailers"}}
		resp, err := c.Do(r)
		must.Succeed(t, err)
		_, err = io.ReadAll(resp.Body)
		if err = errors.Join(err, put(c, m.Endpoint, "k", "v")); err != nil || resp.Trailer.Get("Grpc-Status") != "0" {
			t.Fatalf("%v, %v", resp.Trailer, err)
		}
	}
}

// TestRevocationEndsWatchesOnEachTransport also sees that the server forgets them.
func TestRevocationEndsWatchesOnEachTransport(t *testing.T) {
	need.Long(t)
	t.Parallel()
	m := startMutual(t)
	ctx := server.Context(t)
	var waits []func() bool
	for _, ctx := range []context.Context{ctx, proxied(ctx)} {
		w, err := pb.NewWatchClient(m.rpc(t, m.good)).Watch(ctx)
		must.Succeed(t, err)
		sent := w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}})
		if _, err := w.Recv(); err != nil || sent != nil {
			t.Fatal(err, sent)
		}
		waits = append(waits, func() bool { _, err := w.Recv(); return status.Code(err) == codes.Unavailable })
	}
	both := &http.Client{Transport: &http.Transport{TLSClientConfig: trusting(m.ca, m.good), ForceAttemptHTTP2: true}}
	for _, c := range []*http.Client{client(trusting(m.ca, m.good)), onlyHTTP2(trusting(m.ca, m.good)), both} {
		r, _ := http.NewRequestWithContext(ctx, "GET", m.Endpoint+"/v2/keys/k?wait=true", nil)
		resp, err := c.Do(r)
		must.Succeed(t, err)
		waits = append(waits, func() bool { _, err := io.ReadAll(resp.Body); return err != nil && ctx.Err() == nil })
	}
	certs.Copy(t, m.list, m.ca.Revoke(t, m.good))
	for i, ended := range waits {
		if !ended() {
			t.Errorf("watch %d has not been cut", i)
		}
	}
	server.Until(t, "no watcher is left", func() bool {
		stats, err := server.FetchOK(client(trusting(m.ca, m.root)), "GET", m.Endpoint+"/v2/stats/store", "")
		return err == nil && strings.Contains(stats, `"watchers":0`)
	})
}
