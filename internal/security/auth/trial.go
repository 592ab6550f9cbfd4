package auth

import (
	"iter"

	"pando/store"
)

// Trial collects the reasons of a decision that is only asked about.
type Trial struct {
	// Roles grows by each role that allows a request for a key.
	Roles []string
}

// note may be called on nil.
func (t *Trial) note(role string) {
	if t != nil {
		t.Roles = append(t.Roles, role)
	}
}

// Assume returns the credentials of a user whose login is taken as right, or of a client without a login
// if the name is empty. A named user gets none of the rights of guests. No client may be served with
// these credentials, unless it has proved its login before.
func Assume(user string) (Credentials, *Trial) {
	trial := new(Trial)
	return Credentials{Anonymous: true, Certified: user, Trial: trial}, trial
}

// EveryUser yields the name and the roles of each user, also of a hidden user.
func (s *Service) EveryUser(v *store.View) iter.Seq2[string, []string] {
	return func(yield func(string, []string) bool) {
		t := s.table(v)
		for n := range children(t.records, usersName) {
			if a := t.user(n.Name()); a != nil && !yield(n.Name(), a.Roles) {
				return
			}
		}
	}
}

// EveryRole yields the name and the patterns of each stored role, also of a hidden role.
func (s *Service) EveryRole(v *store.View) iter.Seq2[string, Patterns] {
	return func(yield func(string, Patterns) bool) {
		t := s.table(v)
		for n := range children(t.records, rolesName) {
			if e := t.storedRole(n.Name()); e != nil && !yield(n.Name(), e.Permissions.KV) {
				return
			}
		}
	}
}
