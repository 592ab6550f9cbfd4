package bench

import (
	"context"
	"fmt"
	"math"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
)

// clientsPerConn is how many clients share a connection of the v3 API by default.
const clientsPerConn = 8

// rpcConn is a connection of the v3 API. It carries any number of calls at a time. Nothing is tried
// again, as etcd's client would: that would hide failures.
type rpcConn struct {
	*grpc.ClientConn
	token string // "" without a login
}

// dialRPC returns when the server has answered, and has accepted the password.
func (o *Options) dialRPC(ctx context.Context, i int) (*rpcConn, error) {
	t, security := o.target(i), insecure.NewCredentials()
	if t.tls != nil {
		security = credentials.NewTLS(t.tls)
	}
	conn, err := grpc.NewClient("passthrough:///"+t.host, grpc.WithTransportCredentials(security),
		grpc.WithNoProxy(), grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)))
	if err != nil {
		return nil, err
	}
	c := &rpcConn{ClientConn: conn}
	if err := c.greet(ctx, o.Username); err != nil {
		conn.Close()
		return nil, fmt.Errorf("%s: %w", t.host, err)
	}
	return c, nil
}

func (c *rpcConn) greet(ctx context.Context, login string) error {
	ctx, cancel := context.WithTimeout(ctx, dialPatience)
	defer cancel()
	if name, password, ok := strings.Cut(login, ":"); ok {
		r, err := pb.NewAuthClient(c).Authenticate(ctx, &pb.AuthenticateRequest{Name: name, Password: password})
		c.token = r.GetToken()
		return err
	}
	_, err := pb.NewMaintenanceClient(c).Status(ctx, &pb.StatusRequest{})
	return err
}

// loggedIn returns the context for calls and streams.
func (c *rpcConn) loggedIn(ctx context.Context) context.Context {
	if c.token == "" {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, c.token)
}

// call makes a unary call on the client's connection.
func (c *client) call(method string, request, answer any) error {
	ctx, cancel := context.WithTimeout(c.rpc.loggedIn(c.hard), answerPatience)
	defer cancel()
	if err := c.rpc.Invoke(ctx, method, request, answer); err != nil {
		return fmt.Errorf("%s: %w", method[strings.LastIndex(method, "/")+1:], err)
	}
	return nil
}

// connectRPC opens the connections of a run, in turn to each endpoint.
func (r *run) connectRPC(ctx context.Context) error {
	for i := range max(r.Connections, len(r.Endpoints)) {
		c, err := r.dialRPC(ctx, i)
		if err != nil {
			return err
		}
		r.rpcs = append(r.rpcs, c)
	}
	return nil
}

func (r *run) disconnectRPC() {
	for _, c := range r.rpcs {
		c.Close()
	}
}
