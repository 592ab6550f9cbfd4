package auth

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"hash/maphash"
	"sync/atomic"
	"time"

	"pando/internal/wait"
)

// Memory remembers one verified password, so that bcrypt runs once for it. The zero Memory is empty.
// Wrong passwords are remembered under their Memory too, so a new password needs a new Memory.
//
// An answer from memory comes at once, so a client could tell a wrong guess by the delay alone,
// without waiting for its check. After a wrong password, Memory therefore answers only connections
// and addresses that have shown the right one. Other clients wait for their turn.
type Memory struct {
	verified atomic.Pointer[[sha256.Size]byte] // the keyed hash of the password
	guessed  atomic.Pointer[time.Time]         // when another one was last tried
}

func (m *Memory) holds(sum *[sha256.Size]byte) bool {
	verified := m.verified.Load()
	return verified != nil && hmac.Equal(verified[:], sum[:])
}

// underAttack reports whether a guess may still be waiting for its check.
func (m *Memory) underAttack() bool {
	at := m.guessed.Load()
	return at != nil && time.Since(*at) < patience
}

// Proof says that one name and password were right. It lapses when the user gets another password,
// when somebody tries a wrong one, and after proofUses requests. Only one goroutine at a time may use
// it. The zero Proof proves nothing.
type Proof struct {
	of      *Memory
	guessed *time.Time // that of the Memory
	uses    int
}

// proofUses is how many requests a Proof covers. The full check after them keeps the client's
// connection and address in the proven set.
const proofUses = 16

// use reports whether a Proof, which may be nil, holds for one more request.
func (p *Proof) use(m *Memory) bool {
	if p == nil || p.of != m || p.guessed != m.guessed.Load() {
		return false
	}
	p.uses++
	return p.uses <= proofUses
}

// renew is called after the right password.
func (p *Proof) renew(m *Memory) {
	if guessed := m.guessed.Load(); p != nil && !m.underAttack() {
		*p = Proof{of: m, guessed: guessed}
	}
}

// provenSlots is how many connections and addresses are remembered. One that loses its slot to
// another waits for one turn, and only while somebody guesses.
const provenSlots = 1 << 15

// proven is a lossy set of the connections and addresses whose last password was right.
type proven struct {
	seed  maphash.Seed
	slots [provenSlots]atomic.Uint64
}

// proof is a possible element of that set.
type proof struct {
	slot *atomic.Uint64
	hash uint64
}

func (p *proven) ofClient(m *Memory, c *Credentials) (address, connection proof) {
	password := maphash.Comparable(p.seed, m)
	of := func(origin string) proof {
		hash := maphash.String(p.seed, origin) ^ password
		return proof{&p.slots[hash%provenSlots], hash}
	}
	return of(c.From), of(cmp.Or(c.Connection, c.From))
}

func (p proof) holds() bool { return p.slot.Load() == p.hash }
func (p proof) revoke()     { p.slot.CompareAndSwap(p.hash, 0) }

func (p proof) grant() {
	if !p.holds() { // a store would take the cache line from the other processors
		p.slot.Store(p.hash)
	}
}

// Check verifies a password: from memory if it can, and otherwise by calling isRight when it is the
// client's turn. The error is ErrDenied, ErrBusy, ErrUnverified or that of ctx.
func (s *Service) Check(ctx context.Context, c Credentials, m *Memory, isRight func(password string) bool) error {
	if s.recalls(&c, m) {
		return nil
	}
	return s.checkInTurn(ctx, c, m, isRight)
}

// recalls reports whether a password is known to be right, and the client may hear that at once.
func (s *Service) recalls(c *Credentials, m *Memory) bool {
	if c.Malformed || m.verified.Load() == nil {
		return false
	}
	sum := s.keyed.of(c.significant())
	address, connection := s.proven.ofClient(m, c)
	switch {
	case !m.holds(&sum):
		if _, repeated := s.refusals.find(s.attemptOf(c, m)); !repeated {
			m.guessed.Store(new(time.Now()))
			address.revoke()
			connection.revoke()
		}
		return false
	case !m.underAttack():
		address.grant()
	case !connection.holds() && !address.holds():
		return false
	}
	connection.grant()
	return true
}

// checkInTurn is Check for a password that recalls has not accepted.
func (s *Service) checkInTurn(ctx context.Context, c Credentials, m *Memory, isRight func(password string) bool) error {
	switch {
	case c.Malformed:
		return ErrDenied
	case c.NoWait:
		return ErrUnverified
	}
	tried := s.attemptOf(&c, m)
	if err := s.judge(ctx, c, tried, isRight); err != nil {
		return err
	}
	m.verified.Store(&tried.password)
	address, connection := s.proven.ofClient(m, &c)
	address.grant()
	connection.grant()
	return nil
}

// judge checks an attempt when it is the client's turn. A repeated wrong password takes its
// turn too. Otherwise a guesser could search quickly for the old and mistyped passwords of other clients.
// But that turn ends at once, and the client then waits as long as the first check took.
func (s *Service) judge(ctx context.Context, c Credentials, tried attempt, isRight func(password string) bool) error {
	var took time.Duration
	var right, repeated bool
	err := s.queues.run(ctx, c.From, func() bool {
		took, repeated = s.refusals.find(tried)
		if !repeated {
			began := time.Now()
			right = tried.against.holds(&tried.password) || isRight(c.significant())
			took = time.Since(began)
		}
		if !right {
			s.refusals.add(tried, took)
		}
		return right || repeated
	})
	if err != nil || right {
		return err
	}
	s.reportWrong(c)
	if repeated {
		wait.Sleep(ctx, min(took, maxPause))
	}
	return ErrWrongPassword
}

func (s *Service) attemptOf(c *Credentials, m *Memory) attempt {
	return attempt{against: m, name: s.keyed.of(c.User), password: s.keyed.of(c.significant())}
}

// significant is the part of the password that bcrypt looks at.
func (c *Credentials) significant() string { return c.Password[:min(len(c.Password), maxPassword)] }
