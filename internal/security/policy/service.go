package policy

import (
	"context"
	"fmt"

	"go.etcd.io/etcd/api/v3/authpb"

	"pando/internal/security/access"
	"pando/internal/security/auth"
	"pando/store"
)

// API names one of the two APIs.
type API string

// The two APIs.
const (
	V2 API = "v2"
	V3 API = "v3"
)

var bothAPIs = []API{V2, V3}

func other(api API) API {
	if api == V2 {
		return V3
	}
	return V2
}

// RecordsV3 reads the users and roles of the v3 API. Any goroutine may call its methods.
type RecordsV3 interface {
	// All returns the users and the roles of one state.
	All() ([]*authpb.User, []*authpb.Role)
	// Permits returns what etcd's store decides about a user's read and put of a key.
	Permits(user, key string) (read, write bool)
	// PasswordHash returns the hash that is stored for a user.
	PasswordHash(user string) string
}

// ChangesV3 changes the users and roles of the v3 API in the member's own name. A change that has been
// made already is no error.
type ChangesV3 interface {
	// AddUser adds a user who has no password.
	AddUser(ctx context.Context, name string) error
	RemoveUser(ctx context.Context, name string) error
	// GrantRole adds the user and the role if they are missing.
	GrantRole(ctx context.Context, user, role string) error
	RevokeRole(ctx context.Context, user, role string) error
	AddRole(ctx context.Context, name string) error
	RemoveRole(ctx context.Context, name string) error
	GrantPermission(ctx context.Context, role string, p *authpb.Permission) error
	// RevokePermission takes away both rights to the range.
	RevokePermission(ctx context.Context, role string, p *authpb.Permission) error
}

// Options are what a Service works with.
type Options struct {
	Member    access.Member
	Guard     *access.Guard
	V2        *auth.Service
	RecordsV3 RecordsV3
	// ChangesV3 is nil if the member does not serve the v3 API.
	ChangesV3 ChangesV3
	// OffersV3 reports whether clients can use the v3 API at this member, or begin to use it.
	OffersV3 func() bool
	// Holders returns the users who have certificates. It is nil unless the cluster is self-managed.
	Holders func(*store.View) []string
}

// Service answers questions about the rules, and imports files. Any goroutine may call its methods.
// Nothing has to be closed.
type Service struct{ o Options }

// New returns the Service of a member.
func New(o Options) *Service { return &Service{o} }

func refuse(status int, format string, args ...any) error {
	return &auth.Error{Status: status, Message: fmt.Sprintf(format, args...)}
}
