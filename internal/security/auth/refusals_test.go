package auth

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const checkTime = 60 * time.Millisecond

// logins tries passwords from one address, on a service with one slot and on synctest's clock.
type logins struct {
	t       *testing.T
	service *Service
	memory  Memory
	checks  atomic.Int32
}

func withLogins(t *testing.T, test func(*testing.T, *logins)) {
	s, _, _ := service(t)
	synctest.Test(t, func(t *testing.T) {
		s.queues = queuesWithCost(checkTime)
		s.queues.slots = make(chan struct{}, 1)
		test(t, &logins{t: t, service: s})
	})
}

// try returns how long the login has taken. Only the password "right" may succeed.
func (l *logins) try(name, password string) time.Duration {
	began := time.Now()
	c := Credentials{User: name, Password: password, From: "proxy"}
	err := l.service.Check(l.t.Context(), c, &l.memory, func(password string) bool {
		l.checks.Add(1)
		time.Sleep(checkTime)
		return password == "right"
	})
	want := ErrWrongPassword
	if password == "right" {
		want = nil
	}
	if !errors.Is(err, want) {
		l.t.Errorf("%s with the password %q: %v", name, password, err)
	}
	return time.Since(began)
}

func TestAnOldPasswordLocksNobodyOut(t *testing.T) {
	withLogins(t, func(t *testing.T, l *logins) {
		l.try("app", "right")
		var outdated sync.WaitGroup
		for round := range 10 {
			for range 40 {
				outdated.Go(func() { l.try("app", "old") })
			}
			synctest.Wait()
			took := l.try("app", "right")
			if took > (1+restFactor)*checkTime || (round > 0 && took > 0) {
				t.Errorf("in round %d, the right password takes %v", round, took)
			}
			time.Sleep(time.Second)
		}
		outdated.Wait()
		if n := l.checks.Load(); n != 2 || l.memory.underAttack() {
			t.Errorf("%d checks; the repetitions count as guesses: %t", n, l.memory.underAttack())
		}
	})
}

// Unknown users share one Memory. If they shared their refusals too, a name would stand out as known.
func TestEachNameAndPasswordIsCheckedOnce(t *testing.T) {
	withLogins(t, func(t *testing.T, l *logins) {
		for i, login := range [][2]string{{"a", "bc"}, {"b", "bc"}, {"ab", "c"}, {"a", "c"}} {
			first := l.try(login[0], login[1])
			time.Sleep(time.Second)
			again := l.try(login[0], login[1])
			if first != checkTime || again != checkTime || int(l.checks.Load()) != i+1 {
				t.Errorf("%v takes %v, and then %v; %d checks so far", login, first, again, l.checks.Load())
			}
		}
	})
}

func TestAnOldPasswordDoesNotStandOutAmongGuesses(t *testing.T) {
	withLogins(t, func(t *testing.T, l *logins) {
		const guesses = 5
		l.try("app", "old")
		var guessers sync.WaitGroup
		defer guessers.Wait()
		for i := range guesses {
			guessers.Go(func() { l.try("app", fmt.Sprint(i)) })
		}
		synctest.Wait()
		if took := l.try("app", "old"); took < guesses*(1+restFactor)*checkTime {
			t.Errorf("the old password is refused after %v, ahead of the guesses", took)
		}
	})
}

func TestARefusedPasswordCanBecomeRight(t *testing.T) {
	s, m, _ := service(t)
	role(t, s, "r", []string{"/*"}, nil)
	for _, password := range []string{"first", "second", "first"} { // at first there is no such user
		if allowed(t, s, m, "u", password) {
			t.Errorf("%q is accepted before it is set", password)
		}
		weak(t, s, m, "u", password, "r")
		if !allowed(t, s, m, "u", password) {
			t.Errorf("%q is still refused", password)
		}
	}
}

func TestRefusalsAreBounded(t *testing.T) {
	var r refusals
	repeated := attempt{against: new(Memory)}
	for i := range 5 * refusalsPerGeneration {
		if i%100 == 0 {
			r.add(repeated, 0)
		}
		r.add(attempt{against: new(Memory)}, 0)
		_, found := r.find(repeated)
		if !found || len(r.recent)+len(r.older) > 2*refusalsPerGeneration {
			t.Fatalf("after %d guesses: %d and %d are kept, with the repeated one: %t", i, len(r.recent), len(r.older), found)
		}
	}
}
