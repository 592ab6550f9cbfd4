package policy

import (
	"context"
	"errors"
	"net/http"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"

	"pando/internal/security/auth"
	"pando/internal/wait"
)

// writer makes the steps of one import.
type writer struct {
	v2         *auth.Service
	v3         ChangesV3
	from       string
	burstBegan time.Time
}

// burst is how long an import changes the rules without a pause.
const burst = 250 * time.Millisecond

// pace comes before each log entry. Most changes of the rules make every write that is under way start
// again, so a write from a distant member would never get between two changes. After each burst, the
// import therefore pauses for as long as the burst has taken.
func (w *writer) pace(ctx context.Context) error {
	if busy := time.Since(w.burstBegan); busy >= burst {
		wait.Sleep(ctx, busy)
		w.burstBegan = time.Now()
	}
	return ctx.Err()
}

func (w *writer) write(ctx context.Context, s step) error {
	if err := w.pace(ctx); err != nil {
		return err
	}
	if s.api == V2 {
		return w.writeV2(ctx, s)
	}
	return w.writeV3(ctx, s)
}

// writeV2 makes a step in one log entry.
func (w *writer) writeV2(ctx context.Context, s step) (err error) {
	v2, from, name, roles := w.v2, w.from, Unspell(s.name), mapped(s.roles, Unspell)
	// The lists are never nil, because etcd's clients expect a list and not null.
	patterns := &auth.Permissions{KV: auth.Patterns{Read: convert[string](s.grants.Read), Write: convert[string](s.grants.Write)}}
	switch s.action {
	case removeUser:
		err = unlessMissing(v2.DeleteUser(ctx, from, name))
	case takeRoles:
		_, _, err = v2.PutUser(ctx, from, auth.User{User: name, Revoke: roles})
	case revoke:
		_, _, err = v2.PutRole(ctx, from, auth.Role{Role: name, Revoke: patterns})
	case removeRole:
		err = unlessMissing(v2.DeleteRole(ctx, from, name))
	case addRole:
		_, _, err = v2.PutRole(ctx, from, auth.Role{Role: name, Permissions: *patterns})
	case grant:
		_, _, err = v2.PutRole(ctx, from, auth.Role{Role: name, Grant: patterns})
	case addUser:
		err = v2.AddCertifiedUser(ctx, from, name, roles...)
	case giveRoles:
		_, _, err = v2.PutUser(ctx, from, auth.User{User: name, Grant: roles})
	}
	return err
}

func unlessMissing(err error) error {
	if refusal, ok := errors.AsType[*auth.Error](err); ok && refusal.Status == http.StatusNotFound {
		return nil
	}
	return err
}

// writeV3 makes a step in one log entry for each role or range.
func (w *writer) writeV3(ctx context.Context, s step) error {
	v3, name := w.v3, Unspell(s.name)
	switch s.action {
	case removeUser:
		return v3.RemoveUser(ctx, name)
	case removeRole:
		return v3.RemoveRole(ctx, name)
	case addRole:
		if err := v3.AddRole(ctx, name); err != nil {
			return err
		}
		return w.writeRanges(ctx, s)
	case addUser:
		if err := v3.AddUser(ctx, name); err != nil {
			return err
		}
		return w.writeRoles(ctx, s)
	case revoke, grant:
		return w.writeRanges(ctx, s)
	}
	return w.writeRoles(ctx, s)
}

// writeRoles changes a user's roles.
func (w *writer) writeRoles(ctx context.Context, s step) error {
	name, change := Unspell(s.name), w.v3.GrantRole
	if s.action == takeRoles {
		change = w.v3.RevokeRole
	}
	for _, role := range s.roles {
		if err := w.pace(ctx); err != nil {
			return err
		}
		if err := change(ctx, name, Unspell(role)); err != nil {
			return err
		}
	}
	return nil
}

// writeRanges changes a role's rights. v3 revokes both rights to a range at once, so a right that the
// role keeps is granted again.
func (w *writer) writeRanges(ctx context.Context, s step) error {
	v3, role := w.v3, Unspell(s.name)
	for _, pattern := range sortedSet(s.grants.Read, s.grants.Write) {
		if err := w.pace(ctx); err != nil {
			return err
		}
		keys := pattern.keys()
		p := &authpb.Permission{Key: []byte(keys.key), RangeEnd: []byte(keys.end)}
		if s.action == revoke {
			if err := v3.RevokePermission(ctx, role, p); err != nil {
				return err
			}
		}
		switch reads, writes := contains(s.after.Read, pattern), contains(s.after.Write, pattern); {
		case reads && writes:
			p.PermType = authpb.Permission_READWRITE
		case reads:
			p.PermType = authpb.Permission_READ
		case writes:
			p.PermType = authpb.Permission_WRITE
		default:
			continue
		}
		if err := v3.GrantPermission(ctx, role, p); err != nil {
			return err
		}
	}
	return nil
}
