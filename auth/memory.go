package auth

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"hash/maphash"
	"sync/atomic"
	"time"
)

// Memory remembers one verified password, so that bcrypt runs once for it. The zero Memory is empty.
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

func (p *proven) of(m *Memory, origin string) proof {
	hash := maphash.String(p.seed, origin) ^ maphash.Comparable(p.seed, m)
	return proof{&p.slots[hash%provenSlots], hash}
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
	if c.Malformed {
		return ErrDenied
	}
	password := c.Password[:min(len(c.Password), maxPassword)]
	sum := s.keyed.of(password)
	address, connection := s.proven.of(m, c.From), s.proven.of(m, c.Connection)
	if c.Connection == "" {
		connection = address
	}
	switch known := m.verified.Load() != nil; {
	case !known:
	case !m.holds(&sum):
		m.guessed.Store(new(time.Now()))
		address.revoke()
		connection.revoke()
	case !m.underAttack():
		address.grant()
		connection.grant()
		return nil
	case connection.holds(), address.holds():
		connection.grant()
		return nil
	}
	if c.NoWait {
		return ErrUnverified
	}
	escaping := sum // so that only this path allocates
	if err := s.Verify(ctx, c, func() bool { return m.holds(&escaping) || isRight(password) }); err != nil {
		return err
	}
	m.verified.Store(&escaping)
	address.grant()
	connection.grant()
	return nil
}
