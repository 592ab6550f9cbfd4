package auth

import (
	"crypto/sha256"
	"sync"
	"time"
)

const (
	// refusalsPerGeneration bounds the wrong passwords that are remembered. Each entry costs a check, so
	// a guesser needs minutes to evict an entry. A password that clients keep repeating is never
	// evicted.
	refusalsPerGeneration = 2048
	// maxPause bounds how long a repeated wrong password waits for its refusal.
	maxPause = time.Second
)

// attempt is a name and a password that were tried against one stored password. A new password has
// a new Memory, so earlier attempts say nothing about it.
type attempt struct {
	against        *Memory
	name, password [sha256.Size]byte // keyed hashes
}

// refusals remembers the attempts that bcrypt has found wrong, and how long each check took. Clients
// repeat an old password for days, and would otherwise use up all checks.
type refusals struct {
	mu            sync.Mutex
	recent, older map[attempt]time.Duration
}

func (r *refusals) find(a attempt) (took time.Duration, found bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	took, found = r.recent[a]
	if !found {
		took, found = r.older[a]
	}
	return took, found
}

// add remembers an attempt, or keeps a repeated attempt from being forgotten.
func (r *refusals) add(a attempt, took time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.recent == nil || len(r.recent) == refusalsPerGeneration {
		r.recent, r.older = map[attempt]time.Duration{}, r.recent
	}
	r.recent[a] = took
}
