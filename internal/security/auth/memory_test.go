package auth

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestARightGuessDoesNotStandOut(t *testing.T) {
	s, _, _ := service(t)
	synctest.Test(t, func(t *testing.T) {
		s.queues = newQueues()
		m := new(Memory)
		for !apart(s, m, "a", "a:1", "a:2", "a:3", "b", "b:1", "b:2", "c", "c:1") {
			m = new(Memory)
		}
		try := func(connection, password string, noWait bool, want error) {
			t.Helper()
			c := Credentials{Password: password, From: connection[:1], Connection: connection, NoWait: noWait}
			if err := s.Check(t.Context(), c, m, func(p string) bool { return p == "right" }); !errors.Is(err, want) {
				t.Errorf("%s with the %s password: %v, want %v", connection, password, err, want)
			}
		}
		try("a:1", "right", false, nil)
		try("b:1", "right", true, nil)
		try("a:2", "wrong", false, ErrDenied)
		for _, guesser := range []string{"a:2", "a:3", "c:1"} {
			try("a:1", "right", true, nil) // which does not vouch for the guesser at its address
			try(guesser, "right", true, ErrUnverified)
		}
		try("b:2", "right", true, nil)
		try("a:3", "right", false, nil)
		time.Sleep(patience)
		try("c:1", "right", true, nil)
	})
}

// apart reports whether no two origins share a slot.
func apart(s *Service, m *Memory, origins ...string) bool {
	slots := map[any]bool{}
	for _, origin := range origins {
		address, _ := s.proven.ofClient(m, &Credentials{From: origin})
		slots[address.slot] = true
	}
	return len(slots) == len(origins)
}

// A client that shares a connection through a proxy gets no quick answers from its Proof.
func TestAGuessEndsAProof(t *testing.T) {
	s, m, _ := service(t)
	role(t, s, "r", []string{"/*"}, nil)
	weak(t, s, m, "u", "right", "r")
	right := Credentials{User: "u", Password: "right", From: "a", Connection: "a:1", Proof: new(Proof)}
	try := func(c Credentials, noWait bool, want error) {
		t.Helper()
		c.NoWait = noWait
		if err := s.AllowKey(t.Context(), m.View(), c, Want{Key: "/k"}); !errors.Is(err, want) {
			t.Fatalf("the %s password: %v, want %v", c.Password, err, want)
		}
	}
	try(right, false, nil)
	for range 3 * proofUses {
		try(right, true, nil)
	}
	wrong := right
	wrong.Password, wrong.Proof = "wrong", new(Proof)
	try(wrong, true, ErrUnverified)
	try(right, true, ErrUnverified)
	try(wrong, false, ErrDenied)
	try(right, false, nil)
}
