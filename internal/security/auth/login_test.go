package auth

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"pando/store"

	"go.uber.org/zap"
	"golang.org/x/crypto/bcrypt"
)

// allowed asks whether a login may read /k.
func allowed(t testing.TB, s *Service, m *lone, user, password string) bool {
	t.Helper()
	err := s.AllowKey(t.Context(), m.View(), Credentials{User: user, Password: password, From: "here"}, Want{Key: "/k"})
	if err != nil && !errors.Is(err, ErrDenied) {
		t.Fatal(err)
	}
	return err == nil
}

func TestRootHasItsRoleEvenIfItsRecordLacksIt(t *testing.T) {
	s, m, _ := service(t)
	for name, want := range map[string]bool{RootName: true, "u": false} {
		weak(t, s, m, name, "p")
		if got := allowed(t, s, m, name, "p"); got != want {
			t.Errorf("%s without roles may read: %t", name, got)
		}
	}
}

// A password is remembered until another one is set, whatever else changes.
func TestVerifiedLoginsAreRemembered(t *testing.T) {
	s, m, _ := service(t)
	role(t, s, "r", []string{"/*"}, nil)
	weak(t, s, m, "u", "p", "r")
	remembered := func() bool { return s.table(m.View()).user("u").verified.Load() != nil }
	if allowed(t, s, m, "u", "wrong") || remembered() {
		t.Error("a wrong password was let in, or remembered")
	}
	if !allowed(t, s, m, "u", "p") || !remembered() {
		t.Error("the right password was refused, or forgotten")
	}
	if allowed(t, s, m, "u", "wrong") || !remembered() {
		t.Error("a wrong password behind the right one")
	}
	if _, _, err := s.PutUser(t.Context(), "", User{User: "u", Grant: []string{"x"}}); err != nil || !remembered() {
		t.Error("another role changes no password:", err)
	}
	weak(t, s, m, "u", "q", "r")
	if remembered() || allowed(t, s, m, "u", "p") || !allowed(t, s, m, "u", "q") {
		t.Error("another password was set")
	}
	if err := s.DeleteUser(t.Context(), "", "u"); err != nil || allowed(t, s, m, "u", "q") {
		t.Error("the user is gone:", err)
	}
	weak(t, s, m, "u", "q")
	if remembered() {
		t.Error("another user of that name")
	}
}

// A name is a name and no path: one with dots led etcd to a record that anybody had put among the keys.
func TestNamesAreNoPaths(t *testing.T) {
	s, m, _ := service(t)
	weak(t, s, m, "root", "p")
	weak(t, s, m, "../../1/fake", "x", "root") // the store cleans the path: it is the key /fake
	if n, err := m.View().Lookup("/1/fake"); err != nil || n.Value() == "" {
		t.Fatal(err)
	}
	for _, name := range []string{"../../1/fake", "../users/root", "./root", "", "/", "users"} {
		if s.AllowRoot(t.Context(), m.View(), Credentials{User: name, Password: "x"}) == nil || s.AllowRoot(t.Context(), m.View(), Credentials{User: name, Password: "p"}) == nil {
			t.Errorf("%q is root", name)
		}
	}
}

// bcrypt looks at 72 bytes, and so do users of etcd who have longer passwords.
func TestLongPasswords(t *testing.T) {
	s, m, _ := service(t)
	long := fmt.Sprintf("%0100d", 7)
	if _, _, err := s.PutUser(t.Context(), "", User{User: "root", Password: long}); err != nil {
		t.Fatal(err)
	}
	if s.AllowRoot(t.Context(), m.View(), Credentials{User: "root", Password: long}) != nil {
		t.Error("refused")
	}
}

// An unknown user waits for a check as a wrong password does, and both are of the cost that etcd has.
func TestUnknownUsersCostTheSame(t *testing.T) {
	s, m, _ := service(t)
	weak(t, s, m, "u", "p")
	for range cap(s.queues.slots) {
		s.queues.slots <- struct{}{}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for _, user := range []string{"u", "nobody", ""} {
		if err := s.AllowKey(ctx, m.View(), Credentials{User: user, Password: "wrong"}, Want{}); !errors.Is(err, context.Canceled) {
			t.Errorf("%q: %v", user, err)
		}
	}
	if err := s.AllowKey(ctx, m.View(), Credentials{Malformed: true}, Want{}); !errors.Is(err, ErrDenied) {
		t.Error("nothing to check:", err)
	}

	s = NewService(m, zap.NewNop())
	hash, err := s.hash(t.Context(), "", "p")
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range []string{hash, s.decoy} {
		if cost, err := bcrypt.Cost([]byte(h)); err != nil || cost != 10 {
			t.Errorf("%s: %d, %v", h, cost, err)
		}
	}
}

func BenchmarkRememberedLogin(b *testing.B) {
	s, m, _ := service(b)
	role(b, s, "r", []string{"/*"}, []string{"/*"})
	weak(b, s, m, "u", "p", "r")
	login := func() {
		if err := s.AllowKey(b.Context(), m.View(), Credentials{User: "u", Password: "p"}, Want{Key: "/k", Write: true}); err != nil {
			b.Fatal(err)
		}
	}
	login() // which is remembered from now on
	b.ReportAllocs()
	for b.Loop() {
		login()
	}
}

// FuzzRecords: whatever stands below /2, nobody gets in by it, and nothing breaks.
func FuzzRecords(f *testing.F) {
	f.Add(`{"user":"root","password":"","roles":["root"]}`, `{"role":"r","permissions":{"kv":{"read":[""],"write":["*"]}}}`)
	f.Add(`{"user":"root","password":"$2a$","roles":null}`, `null`)
	f.Add(`[]`, `{"role":`)
	f.Fuzz(func(t *testing.T, user, roleText string) {
		s, m, _ := service(t)
		for path, text := range map[string]string{usersPath + "root": user, usersPath + "u": user, rolesPath + "r": roleText, rolesPath + "guest": roleText} {
			c := store.Command{Method: store.MethodPut, Path: path, Val: text, PrevExist: new(false)}
			if err := s.change(t.Context(), c); err != nil {
				t.Fatal(err)
			}
		}
		if s.AllowRoot(t.Context(), m.View(), Credentials{User: "root", Password: "guess"}) == nil {
			t.Error("root got in")
		}
		_ = s.AllowKey(t.Context(), m.View(), Credentials{Anonymous: true}, Want{Key: "/k", Recursive: true})
		s.Users(m.View())
		s.Roles(m.View())
	})
}
