package auth

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"slices"

	"golang.org/x/crypto/bcrypt"

	"pando/store"
)

const (
	// bcryptCost is the reference's: about 60 ms.
	bcryptCost = bcrypt.DefaultCost
	// maxPassword is how much of a password bcrypt looks at. The reference passes over the rest in silence.
	maxPassword = 72
	// bcryptDecoy is the hash that the password of an unknown user is compared with, so that it takes as long. Nothing depends
	// on what it is of.
	bcryptDecoy = "$2a$10$N9qo8uLOickgx2ZMRZoMyeIjZAgcfl7p92ldGxad68LJZdL17lhWy"
)

// keyed is what a verified password is remembered by. The key never leaves the process and dies with
// it. Nor do the hashes, so one round of SHA-256 is as good as an HMAC, at a quarter of the cost.
type keyed [16]byte

func newKeyed() *keyed {
	k := new(keyed)
	_, _ = rand.Read(k[:]) // never fails: it ends the process instead
	return k
}

// of returns the keyed hash of a password.
func (k *keyed) of(password string) [sha256.Size]byte {
	var room [len(k) + maxPassword]byte
	return sha256.Sum256(append(append(room[:0], k[:]...), password...))
}

// login returns the user whose credentials these are. The error is ErrDenied, ErrBusy,
// ErrUnverified or that of ctx.
func (s *Service) login(ctx context.Context, t table, c Credentials) (*account, error) {
	if c.Anonymous {
		if a := t.user(c.Certified); a != nil {
			return a, nil
		}
		return nil, ErrDenied
	}
	a, memory := t.user(c.User), &s.nobody
	if a != nil {
		memory = a.Memory
	}
	if c.Proof.use(memory) {
		return a, nil
	}
	if !s.recalls(&c, memory) { // Check would allocate its function for every request
		if err := s.checkInTurn(ctx, c, memory, func(password string) bool { return s.hasPassword(a, password) }); err != nil {
			return nil, err
		}
	}
	c.Proof.renew(memory)
	return a, nil
}

// hasPassword checks a password with bcrypt. It takes as long for an unknown user, which is nil.
func (s *Service) hasPassword(a *account, password string) bool {
	stored := s.decoy
	if a != nil {
		stored = a.Password
	}
	return bcrypt.CompareHashAndPassword([]byte(stored), []byte(password)) == nil && a != nil
}

// IsRootPassword reports whether a user has the role root and that password. It runs bcrypt, so it
// belongs inside Check or Verify.
func (s *Service) IsRootPassword(v *store.View, name, password string) bool {
	a := s.table(v).user(name)
	return s.hasPassword(a, password) && slices.Contains(a.Roles, RootName)
}

// Verify calls check, which says whether a password is right and takes as long as bcrypt does, when it is the turn of who sent
// the credentials. The v3 API has its passwords checked here, too, so that one bound holds for both. The error is ErrDenied,
// ErrBusy or that of ctx.
func (s *Service) Verify(ctx context.Context, c Credentials, check func() bool) error {
	right := false
	err := s.queues.run(ctx, c.From, func() bool {
		right = check()
		return right
	})
	if err == nil && !right {
		s.reportWrong(c)
		return ErrWrongPassword
	}
	return err
}

// hash returns what is stored of a new password. The error is ErrBusy or that of ctx.
func (s *Service) hash(ctx context.Context, from, password string) (string, error) {
	var hash []byte
	var failed error
	err := s.queues.run(ctx, from, func() bool {
		hash, failed = bcrypt.GenerateFromPassword([]byte(password[:min(len(password), maxPassword)]), s.cost)
		return true
	})
	return string(hash), cmp.Or(err, failed)
}
