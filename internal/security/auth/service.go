package auth

import (
	"cmp"
	"context"
	"hash/maphash"
	"slices"
	"strings"

	"go.uber.org/zap"
	"golang.org/x/crypto/bcrypt"

	"pando/internal/logging"
	"pando/store"
)

// Member is what the package needs of the member that answers. Any goroutine.
type Member interface {
	// Do sends a command through the log and returns what applying it gave; View shows it then.
	Do(ctx context.Context, c store.Command) (store.Result, error)
	// View is the state as last published.
	View() *store.View
}

// Service answers what requests may do, and changes users and roles. Its methods may be called from any goroutine.
type Service struct {
	// Dismiss may be set before the first request.
	Dismiss Dismissal

	member   Member
	log      *zap.Logger
	queues   *queues
	keyed    *keyed
	proven   proven
	refusals refusals
	nobody   Memory // of unknown users; it stays empty
	cost     int    // of bcrypt; the tests' is lower
	decoy    string // a hash of that cost
	users    parsedFiles[account]
	roles    parsedFiles[entry]
	// wrong keeps a flood of wrong passwords from flooding the log.
	wrong logging.Limiter
}

// NewService returns the service of a member. Nothing has to be closed.
func NewService(m Member, log *zap.Logger) *Service {
	s := &Service{member: m, log: log, queues: newQueues(), keyed: newKeyed(), cost: bcryptCost, decoy: bcryptDecoy}
	s.proven.seed = maphash.MakeSeed()
	return s
}

// Cheapen lets passwords cost next to nothing to set, and the unknown user's to check. It is for tests that are not about that
// cost, and comes before anything else.
func (s *Service) Cheapen() {
	s.cost, s.decoy = bcrypt.MinCost, "$2a$04$bpnQxAjlgH4lUVTm6QWrOOROUAgF3cGdpk7fD1ztP42sj0CQ8uIs6"
}

// Credentials are what a request says about who sent it.
type Credentials struct {
	// Anonymous: it says nothing. Malformed: what it says cannot be understood.
	Anonymous, Malformed bool
	User, Password       string
	// From is the address of the client, without its port.
	From string
	// NoWait refuses a password that is not remembered with ErrUnverified, instead of checking it.
	NoWait bool
	// Connection is the address of the client with its port, if that is known.
	Connection string
	// Certified is the common name of a verified certificate. It names the user of an Anonymous request.
	Certified string
	// Generation is the serial number in that certificate's subject.
	Generation string
	// Proof, if it is not nil, notes that User and Password were right, and spares the next check.
	Proof *Proof
	// Trial is nil for the credentials of a request. See Assume.
	Trial *Trial
}

// AllowKey says whether a request may do what it wants with a key, by the state of a View in which authentication is enabled:
// docs/dev/spec/cluster.md, section 9.2. The error is ErrDenied, ErrBusy, ErrUnverified or that of ctx.
func (s *Service) AllowKey(ctx context.Context, v *store.View, c Credentials, w Want) error {
	t := s.table(v)
	w.Key = cmp.Or(w.Key, "/") // "/*" covers the root in both spellings
	assumedUser := c.Trial != nil && c.Certified != ""
	if c.Anonymous && !w.NoGuest && !assumedUser {
		if guest := t.role(GuestName); guest != nil && guest.allowsGuest(w) {
			c.Trial.note(GuestName)
			return nil
		}
	}
	a, err := s.login(ctx, t, c)
	if err != nil {
		return err
	}
	if err := t.decide(a, w, c.Trial); err == nil || !w.Recursive {
		return err
	}
	// "/app" and "/app/*" together cover a directory, although etcd refuses a recursive request for "/app".
	itself, below := w.split()
	return cmp.Or(t.decide(a, itself, c.Trial), t.decide(a, below, c.Trial))
}

// decide admits a user if one of its roles allows what it wants. A trial learns of each such role.
func (t table) decide(a *account, w Want, trial *Trial) error {
	err := ErrDenied
	for _, name := range a.Roles {
		if role := t.role(name); role == nil || !role.allows(w) {
			continue
		}
		if trial == nil {
			return nil
		}
		trial.note(name)
		err = nil
	}
	return err
}

// Identify returns the user whom a request comes from, and the existing roles that AllowKey tries for
// that request. The user is empty for a guest. The errors are those of AllowKey.
func (s *Service) Identify(ctx context.Context, v *store.View, c Credentials) (user string, roles []Role, err error) {
	t := s.table(v)
	var names []string
	if c.Anonymous {
		names = append(names, GuestName)
	}
	a, err := s.login(ctx, t, c)
	if err == nil {
		user, names = a.User.User, append(names, a.Roles...)
	} else if !c.Anonymous {
		return "", nil, err
	}
	for _, name := range unique(names) {
		if role := t.role(name); role != nil {
			roles = append(roles, Role{Role: role.Role, Permissions: role.Permissions})
		}
	}
	return user, roles, nil
}

// GuestReaches reports whether the role guest may read or write anything in a directory.
func (s *Service) GuestReaches(v *store.View, dir string) bool {
	guest := s.table(v).role(GuestName)
	if guest == nil {
		return false
	}
	kv := guest.Permissions.KV
	return slices.ContainsFunc(slices.Concat(kv.Read, kv.Write), func(p string) bool { return reaches(p, dir) })
}

// AllowRoot says whether a request comes from a user with the role root, by the state of a View in which authentication is
// enabled. The error is ErrDenied, ErrBusy, ErrUnverified or that of ctx.
func (s *Service) AllowRoot(ctx context.Context, v *store.View, c Credentials) error {
	a, err := s.login(ctx, s.table(v), c)
	if err == nil && !slices.Contains(a.Roles, RootName) {
		err = ErrDenied
	}
	return err
}

// reportWrong tells the log of some of the logins that fail.
func (s *Service) reportWrong(c Credentials) {
	if note, ok := s.wrong.AllowClient("", c.User, c.From); ok {
		name := c.User[:min(len(c.User), 64)]
		s.log.Warn("wrong user name or password (not every attempt is logged)", zap.String("user", name), zap.String("from", c.From),
			note, logging.MarkClients)
	}
}

// Users returns the users, in the order of their names. Hidden ones, whose name begins with an underscore, are left out.
func (s *Service) Users(v *store.View) []User {
	t := s.table(v)
	var list []User
	for n := range children(t.records, usersName) {
		if a := t.user(n.Name()); a != nil && !n.Hidden() {
			list = append(list, a.User)
		}
	}
	return list
}

// User returns a user, with the hash of the password.
func (s *Service) User(v *store.View, name string) (User, error) {
	if a := s.table(v).user(name); a != nil {
		return a.User, nil
	}
	return User{}, noSuchUser(name)
}

// Roles returns all roles, root among them, in the order of their names. Hidden ones are left out.
func (s *Service) Roles(v *store.View) []Role {
	t := s.table(v)
	list := []Role{*rootRole}
	for n := range children(t.records, rolesName) {
		if e := t.storedRole(n.Name()); e != nil && !n.Hidden() {
			list = append(list, e.Role)
		}
	}
	slices.SortStableFunc(list, func(a, b Role) int { return strings.Compare(a.Role, b.Role) })
	return list
}

// Role returns a role.
func (s *Service) Role(v *store.View, name string) (Role, error) {
	if r := s.table(v).role(name); r != nil {
		return *r, nil
	}
	return Role{}, NoSuchRole(name)
}
