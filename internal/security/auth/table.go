package auth

import (
	"encoding/json"

	"go.uber.org/zap"

	"pando/internal/logging"
	"pando/store"
	"pando/tree"
)

// Where etcd keeps users and roles (docs/dev/spec/data-directory.md, section 4).
const (
	prefix      = "/2"
	usersName   = "users"
	rolesName   = "roles"
	enabledPath = prefix + "/enabled"
	usersPath   = prefix + "/" + usersName + "/"
	rolesPath   = prefix + "/" + rolesName + "/"
)

// table is what the records of one state of the tree say. Names are looked up in it and nowhere
// else: the reference joins them to a path, and one with dots leads into the key space.
type table struct {
	// records is the directory /2, nil if there is none.
	records *tree.Node
	service *Service
}

// account is a stored user, with the root role attached.
type account struct {
	User
	node *tree.Node
	// Memory outlives the account for as long as the password stays.
	*Memory
}

// entry is a stored role.
type entry struct {
	Role
	node *tree.Node
}

// table returns the records of a View.
func (s *Service) table(v *store.View) table { return table{v.AuthRecords(), s} }

// user returns a user, or nil if there is none of that name. A login that was verified is remembered
// for as long as the hash of the password stays.
func (t table) user(name string) *account {
	return t.service.users.get(child(t.records, usersName), name, func(n *tree.Node, was *account) *account {
		a := &account{node: n, Memory: new(Memory)}
		if err := json.Unmarshal([]byte(n.Value()), &a.User); err != nil {
			t.service.unreadable("user", n.Name(), err)
			return nil
		}
		a.User = a.User.withRoot()
		if was != nil && was.Password == a.Password {
			a.Memory = was.Memory
		}
		return a
	})
}

// storedRole returns the record of a role, or nil if there is none of that name.
func (t table) storedRole(name string) *entry {
	return t.service.roles.get(child(t.records, rolesName), name, func(n *tree.Node, _ *entry) *entry {
		e := &entry{node: n}
		if err := json.Unmarshal([]byte(n.Value()), &e.Role); err != nil {
			t.service.unreadable("role", n.Name(), err)
			return nil
		}
		return e
	})
}

// unreadable: a record that cannot be read gives nobody anything. It can be deleted.
func (s *Service) unreadable(kind, name string, err error) {
	s.log.Warn("an authentication record cannot be read and is ignored", zap.String("kind", kind), zap.String("name", name), zap.Error(err),
		logging.MarkClients)
}

// children yields the nodes in a directory below /2. records may be nil.
func children(records *tree.Node, name string) func(yield func(*tree.Node) bool) {
	if dir := child(records, name); dir != nil {
		return dir.Children()
	}
	return func(func(*tree.Node) bool) {}
}

// role returns a role, or nil if there is none of that name.
func (t table) role(name string) *Role {
	if name == RootName {
		return rootRole
	}
	if e := t.storedRole(name); e != nil {
		return &e.Role
	}
	return nil
}
