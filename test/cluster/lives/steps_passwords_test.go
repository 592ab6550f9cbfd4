//go:build long

package lives

import (
	"fmt"
	"net/http"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

func (l *life) switchPasswordsV2() { l.switchPasswords(v2) }
func (l *life) switchPasswordsV3() { l.switchPasswords(v3) }

// switchPasswords turns an API's passwords off, or on with a new password for root.
func (l *life) switchPasswords(a api) {
	l.stopWriters()
	on := !l.model.protected[a]
	l.note("%v asks for passwords: %t", a, on)
	if on {
		password := fmt.Sprintf("%v-secret-%d", a, l.random.Uint32())
		l.ask("to set root's password", func(m *member) error { return m.setRoot(a, password) })
		l.model.password[a] = password
	} else {
		l.observers.Unprotect(a)
	}
	l.ask("to switch passwords", func(m *member) error {
		// The login that a repeated request needs depends on the fate of the one before.
		var err error
		if l.model.protected[a], err = m.asksForPasswords(a); err != nil || l.model.protected[a] == on {
			return err
		}
		return m.setProtected(a, on)
	})
	l.model.protected[a] = on
	if on {
		l.observers.Protect(a, l.model.password[a])
	}
	for _, m := range l.members {
		m.token.Store(nil)
	}
}

// setRoot gives root a password while the API asks for none. v2's guests get no rights.
func (m *member) setRoot(a api, password string) error {
	if a == v2 {
		_, err := m.request(http.MethodPut, "/v2/auth/roles/guest", `{"role":"guest"}`)
		if ignore(err, errConflict) != nil {
			return err
		}
		body := fmt.Sprintf(`{"user":"root","password":%q}`, password)
		_, err = m.request(http.MethodPut, "/v2/auth/users/root", body)
		return err
	}
	_, err := m.UserAdd(m.ctx, &pb.AuthUserAddRequest{Name: "root", Password: password})
	if isAny(err, rpctypes.ErrGRPCUserAlreadyExist) {
		_, err = m.UserChangePassword(m.ctx, &pb.AuthUserChangePasswordRequest{Name: "root", Password: password})
	}
	if err == nil {
		_, err = m.UserGrantRole(m.ctx, &pb.AuthUserGrantRoleRequest{User: "root", Role: "root"})
	}
	return err
}

func (m *member) asksForPasswords(a api) (bool, error) {
	err := m.readAsStranger(a, dirV2)
	if refused(err) {
		return true, nil
	}
	return false, err
}

func (m *member) setProtected(a api, on bool) (err error) {
	switch {
	case a == v2 && on:
		_, err = m.request(http.MethodPut, "/v2/auth/enable", "")
	case a == v2:
		_, err = m.request(http.MethodDelete, "/v2/auth/enable", "")
	case on:
		_, err = m.AuthEnable(m.ctx, &pb.AuthEnableRequest{})
	default:
		_, err = m.AuthDisable(m.ctx, &pb.AuthDisableRequest{})
	}
	return err
}
