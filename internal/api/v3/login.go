package v3

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"time"
	"unicode/utf8"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/auth"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"pando/internal/api/grpcserver"
	v2auth "pando/internal/security/auth"
	"pando/internal/security/traffic"
	"pando/internal/v3db"
)

const (
	// maxName bounds the names of users and roles, in bytes. The database ends the process at a key of more than 32 KiB.
	maxName = 1024
	// maxCost bounds that of a hash which a client sends, so that no check takes more than some seconds.
	maxCost = 16
	// noHash locks a user out. It is base64 for no bytes, and unlike "" it takes precedence over the
	// password beside it.
	noHash = "\n"
)

// checkName judges the name of a new user or role.
func checkName(name string) error {
	if !utf8.ValidString(name) { // JSON, signed tokens and current clients cannot carry it
		return status.Error(codes.InvalidArgument, "etcdserver: a new name has to be UTF-8")
	}
	if len(name) > maxName {
		return status.Errorf(codes.InvalidArgument, "etcdserver: a name may have %d bytes at most", maxName)
	}
	return nil
}

// Authenticate gives out a token for a password. All members learn of it from the log, which does not have the password.
func (a *authServer) Authenticate(ctx context.Context, r *pb.AuthenticateRequest) (*pb.AuthenticateResponse, error) {
	if err := a.read(ctx, false); err != nil {
		return nil, asStatus(err)
	}
	users := a.db.Auth()
	if !users.IsAuthEnabled() {
		return nil, asStatus(auth.ErrAuthNotEnabled)
	}
	for {
		revision, err := a.checkPassword(ctx, r)
		if err != nil {
			return nil, asStatus(err)
		}
		token, err := users.GenTokenPrefix()
		if err != nil {
			return nil, asStatus(err)
		}
		stored := token != "" // a signed token takes no memory
		if stored && a.pace.wait(ctx, r.Name) != nil {
			return nil, asStatus(busy(ctx))
		}
		answer, err := change[*pb.AuthenticateResponse](ctx, a, &pb.InternalRaftRequest{
			Authenticate: &pb.InternalAuthenticateRequest{Name: r.Name, SimpleToken: token},
		})
		if err != nil || users.Revision() == revision {
			return answer, err
		} // else the password may have been changed since it was checked
	}
}

// checkPassword returns the revision of the users at which the password was right. An unknown user takes as long as a known one.
func (a *authServer) checkPassword(ctx context.Context, r *pb.AuthenticateRequest) (revision uint64, err error) {
	defer timePassword(ctx, time.Now())
	users := a.db.Users()
	revision = users.Revision()
	err = a.options.Guard.CheckPasswordV3(ctx, v2auth.Credentials{User: r.Name, Password: r.Password, From: from(ctx)})
	switch {
	case err == nil:
		return revision, nil
	case !errors.Is(err, v2auth.ErrDenied):
		return 0, busy(ctx)
	case !users.Enabled():
		return 0, auth.ErrAuthNotEnabled
	case users.LacksPassword(r.Name):
		return 0, auth.ErrNoPasswordUser
	}
	return 0, auth.ErrAuthFailed
}

// busy is the error for a client that did not get its turn.
func busy(ctx context.Context) error {
	return cmp.Or(ctx.Err(), rpctypes.ErrGRPCRequestTooManyRequests)
}

// hashed returns what the log has of a new password: a random one in its place, and its hash. etcd 3.4
// reads no hash, and would otherwise set the empty password. A client may send the hash alone. The
// caller has to be root, so that nobody else can keep the server busy with hashing.
func (a *authServer) hashed(ctx context.Context, password, hash string) (logged, hashed string, err error) {
	if err := a.read(ctx, false); err != nil {
		return "", "", err
	}
	if err := a.authorizer.permitted(ctx, isRoot, nothing); err != nil {
		return "", "", err
	}
	if logged, err = a.loggedPassword(password, rand.Text()); err != nil {
		return "", "", err
	}
	if password == "" && hash != "" {
		data, err := base64.StdEncoding.DecodeString(hash)
		if cost, bad := bcrypt.Cost(data); err != nil || bad != nil || cost > maxCost {
			return "", "", status.Errorf(codes.InvalidArgument, "etcdserver: the hashed password has to be one of bcrypt, with a cost of %d at most, in base64", maxCost)
		}
		return logged, hash, nil
	}
	turn := a.options.Verify(ctx, "", from(ctx), func() bool {
		hashed, err = v3db.HashPassword(password, a.options.BcryptCost)
		return true
	})
	if err == nil && turn != nil {
		err = busy(ctx)
	}
	return logged, hashed, err
}

// from is the address of a client, without its port. For one of the gateway, that is the last one which it was forwarded for.
func from(ctx context.Context) string {
	client, ok := peer.FromContext(ctx)
	if !ok {
		return ""
	}
	if client.Addr.Network() == grpcserver.InsideNetwork {
		if all := metadata.ValueFromIncomingContext(ctx, forwardedFor); len(all) > 0 {
			return traffic.LastForwarded(all)
		}
	}
	return hostOf(client.Addr.String())
}
