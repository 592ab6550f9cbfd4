package v3db

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/auth"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.uber.org/zap"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc/metadata"

	"pando/store"
	"pando/store/compat"
)

// userStore is etcd's store of users, roles and tokens, made to agree with the other programs that
// write and apply the log: etcd 3.4 and etcd 3.5.
//
// A simple token is SECRET.INDEX. The secret is in the login's entry, but each of those programs
// derives another index from it. This store files tokens under index 0, accepts them with any index,
// and hands them out with the one that the other members expect.
type userStore struct {
	auth.AuthStore
	cluster   *store.Store
	log       *zap.Logger
	owners    owners
	lifetimes *lifetimes

	entry uint64 // the index of the entry at hand; the apply goroutine owns it
}

// openTokens reads the keys that tokens are signed with, if they are.
func (d *Database) openTokens() (err error) {
	d.tokens, err = newTokens(d.log, d.options.AuthToken, d.options.AuthTokenTTL)
	if err != nil && d.options.AnyToken {
		d.log.Error("--auth-token cannot be used: users of the v3 API get simple tokens", zap.Error(err))
		d.tokens, err = newTokens(d.log, "simple", d.options.AuthTokenTTL)
	}
	if err != nil {
		return fmt.Errorf("--auth-token cannot be used: %w", err) // it may have a secret by mistake
	}
	return nil
}

func newTokens(log *zap.Logger, kind string, ttl time.Duration) (auth.TokenProvider, error) {
	// No token waits for its index: the services look an unknown one up again after a barrier.
	passed := make(chan struct{})
	close(passed)
	return auth.NewTokenProvider(log, kind, func(uint64) <-chan struct{} { return passed }, ttl)
}

// openAuth reads the users and roles from the database. etcd's store gets no logger, because what it
// takes for errors are requests that clients got wrong.
func (d *Database) openAuth() {
	records := newUserRecords(d.log, d.backend())
	d.auth = &userStore{
		AuthStore: auth.NewAuthStore(zap.NewNop(), records, d.tokens, d.options.BcryptCost),
		cluster:   d.options.Store, log: d.log, lifetimes: &d.lifetimes,
	}
}

// applying is called for each v3 request and each shared write before it is carried out.
func (u *userStore) applying(index uint64) { u.entry = index }

// install switches to the database of a snapshot. If users or roles have changed, all simple tokens
// end: the snapshot does not tell which of them the entries that it replaces would have ended.
func (u *userStore) install(file backend.Backend) {
	if storedAuthRevision(u.log, file) != u.Revision() {
		_ = u.Close() // it only drops the tokens, and never fails
	}
	u.Recover(newUserRecords(u.log, file))
	u.owners.forget()
}

// Authenticate applies a login.
func (u *userStore) Authenticate(ctx context.Context, name, password string) (*pb.AuthenticateResponse, error) {
	secret, _ := ctx.Value(auth.AuthenticateParamSimpleTokenPrefix{}).(string)
	if who, _ := u.ownerOf(ctx, secret); who != nil { // the library panics at a repeated entry
		return nil, auth.ErrAuthFailed
	}
	ctx = context.WithValue(ctx, auth.AuthenticateParamIndex{}, uint64(0))
	if secret == "" { // from a member that signs its tokens; a simple one could be guessed
		ctx = context.WithValue(ctx, auth.AuthenticateParamSimpleTokenPrefix{}, rand.Text())
	}
	answer, err := u.AuthStore.Authenticate(ctx, name, password)
	if err == nil && answer.Token == secret+".0" {
		answer.Token = secret + "." + strconv.FormatUint(u.tokenIndex(), 10)
	}
	return answer, err
}

// tokenIndex is the index that other members expect in the token of the entry at hand.
func (u *userStore) tokenIndex() uint64 {
	if compat.Applied(u.cluster).Before35() {
		return u.entry
	}
	return u.entry - 1
}

// AuthInfoFromCtx returns the user of a request's token, nil if it has none.
func (u *userStore) AuthInfoFromCtx(ctx context.Context) (*auth.AuthInfo, error) {
	tokens := metadata.ValueFromIncomingContext(ctx, rpctypes.TokenFieldNameGRPC)
	if len(tokens) == 0 {
		tokens = metadata.ValueFromIncomingContext(ctx, rpctypes.TokenFieldNameSwagger)
	}
	if len(tokens) == 0 {
		return nil, nil
	}
	return u.owners.of(tokens[0], u.Revision(), func() (*auth.AuthInfo, error) {
		secret, simple := secretOf(tokens[0])
		if !simple {
			return u.AuthStore.AuthInfoFromCtx(ctx)
		}
		if !u.lifetimes.renew(secret) && u.IsAuthEnabled() {
			return nil, auth.ErrInvalidAuthToken
		}
		return u.ownerOf(ctx, secret)
	})
}

// secretOf returns the secret of a simple token.
func secretOf(token string) (secret string, simple bool) {
	secret, index, _ := strings.Cut(strings.TrimPrefix(token, "Bearer "), ".")
	_, err := strconv.ParseUint(index, 10, 64)
	return secret, err == nil
}

// AuthDisable ends all tokens.
func (u *userStore) AuthDisable() {
	defer u.owners.forget()
	u.AuthStore.AuthDisable()
}

// UserDelete ends the tokens of a user.
func (u *userStore) UserDelete(r *pb.AuthUserDeleteRequest) (*pb.AuthUserDeleteResponse, error) {
	defer u.owners.forget()
	return u.AuthStore.UserDelete(r)
}

func (u *userStore) ownerOf(ctx context.Context, secret string) (*auth.AuthInfo, error) {
	token := metadata.MD{rpctypes.TokenFieldNameGRPC: {secret + ".0"}}
	return u.AuthStore.AuthInfoFromCtx(metadata.NewIncomingContext(ctx, token))
}

// UserAdd applies a new user. Only etcd 3.4 and earlier log one without a hash.
func (u *userStore) UserAdd(r *pb.AuthUserAddRequest) (_ *pb.AuthUserAddResponse, err error) {
	if r.HashedPassword == "" && !r.GetOptions().GetNoPassword() {
		if r.HashedPassword, err = HashPassword(r.Password, u.BcryptCost()); err != nil {
			return nil, err
		}
	}
	return u.AuthStore.UserAdd(r)
}

// UserChangePassword applies a new password. An entry with neither a password nor a hash sets the
// empty password if etcd 3.4 wrote it. From etcd 3.5 or Pando 1.0 it locks the user out.
func (u *userStore) UserChangePassword(r *pb.AuthUserChangePasswordRequest) (_ *pb.AuthUserChangePasswordResponse, err error) {
	cluster := compat.Applied(u.cluster)
	besideEtcd3, _ := u.cluster.BesideEtcd3()
	fromEtcd34 := r.Password != "" || cluster.Before35() && (besideEtcd3 || !cluster.HasPando())
	if r.HashedPassword == "" && fromEtcd34 {
		if r.HashedPassword, err = HashPassword(r.Password, u.BcryptCost()); err != nil {
			return nil, err
		}
	}
	defer u.owners.forget()
	return u.AuthStore.UserChangePassword(r)
}

// MaxPassword is how much of a password bcrypt looks at. The rest is ignored, as in the v2 API.
const MaxPassword = 72

// HashPassword returns a password's hash as entries hold it.
func HashPassword(password string, cost int) (string, error) {
	hash, err := bcrypt.GenerateFromPassword([]byte(password[:min(len(password), MaxPassword)]), cost)
	return base64.StdEncoding.EncodeToString(hash), err
}

// Users returns the users of the database as the guard sees them. Any goroutine may use them.
func (d *Database) Users() Users { return Users{d} }

// Users implements access.UsersV3.
type Users struct{ d *Database }

// Enabled reports whether passwords are asked for. The other methods are called once it has been true.
func (u Users) Enabled() bool { return u.d.IsOpen() && u.d.auth.IsAuthEnabled() }

// Revision is the stored one. The store's own rises before readers see the change, so an old
// password could be remembered under it.
func (u Users) Revision() (revision uint64) {
	u.d.withFile(func(file backend.Backend) {
		if file != nil { // it is not closed
			revision = storedAuthRevision(u.d.log, file)
		}
	})
	return revision
}

// Exists reports whether there is a user of that name.
func (u Users) Exists(name string) bool { return u.stored(name) != nil }

// LacksPassword reports whether a user exists, and can log in only with a certificate.
func (u Users) LacksPassword(name string) bool { return u.stored(name).GetOptions().GetNoPassword() }

// stored returns a user's record, or nil.
func (u Users) stored(name string) (user *authpb.User) {
	u.d.withFile(func(file backend.Backend) {
		if file != nil { // the database is not closed
			user = newUserRecords(u.d.log, file).GetUser(name)
		}
	})
	return user
}

// IsRoot reports whether a user has the role root.
func (u Users) IsRoot(name string) bool {
	// IsAdminPermitted allows everybody while authentication is off.
	return u.d.auth.IsAdminPermitted(&auth.AuthInfo{Username: name}) == nil && u.Enabled()
}

// HasPassword checks a password. It takes as long for an unknown user, and for a user without a password.
func (u Users) HasPassword(name, password string) bool {
	if len(u.stored(name).GetPassword()) == 0 {
		const decoy = "$2a$%02d$N9qo8uLOickgx2ZMRZoMyeIjZAgcfl7p92ldGxad68LJZdL17lhWy" // any hash will do
		_ = bcrypt.CompareHashAndPassword(fmt.Appendf(nil, decoy, u.d.auth.BcryptCost()), []byte(password))
		return false
	}
	_, err := u.d.auth.CheckPassword(name, password)
	return err == nil
}

func storedAuthRevision(log *zap.Logger, file backend.Backend) uint64 {
	tx := schema.NewAuthBackend(log, file).ReadTx()
	tx.RLock()
	defer tx.RUnlock()
	return tx.UnsafeReadAuthRevision()
}
