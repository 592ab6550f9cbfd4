package history

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// story tells a history on a virtual clock. Each request takes a millisecond, and so does the pause
// before it. Its cluster has one key, unless a step names another.
type story struct {
	*History
	api     API
	cluster uint64
	term    uint64
	index   uint64  // of the latest write
	state   Version // of the key
	values  int
}

const key = "/d/k"

// stories are the cases of one guarantee. A name that begins with "fine" has to pass the check, and any
// other has to break that guarantee and no other.
type stories map[string]func(*story)

func (all stories) check(t *testing.T, g Guarantee) {
	for name, tell := range all {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &story{History: New(time.Second), cluster: 0xc1, term: 2, index: 10}
				tell(s)
				want := []Guarantee{g}
				if strings.HasPrefix(name, "fine") {
					want = nil
				}
				if err := s.Check(); !slices.Equal(broken(err), want) {
					t.Errorf("want %v, got %v", want, err)
				}
			})
		})
	}
}

func broken(err error) (all []Guarantee) {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, err := range joined.Unwrap() {
			v, _ := errors.AsType[*Violation](err)
			all = append(all, v.Guarantee)
		}
	}
	return all
}

// do records an operation. Its caller may still change it.
func (s *story) do(o Op) *Op {
	time.Sleep(time.Millisecond)
	o.API, o.Call, o.Cluster, o.Term = s.api, s.Now(), s.cluster, s.term
	time.Sleep(time.Millisecond)
	o.Return = s.Now()
	s.Add(&o)
	return &o
}

// write records a write that is applied.
func (s *story) write(o Op) *Op {
	s.index++
	s.values++
	o.Index, o.Value = s.index, fmt.Sprint("v", s.values)
	return s.do(o)
}

// put sets the key, and returns its new version.
func (s *story) put() Version {
	o := s.write(Op{Kind: Put, Key: key, Had: s.state.Value != "", Found: s.state.Value})
	s.state = versionOf(o)
	return s.state
}

// transact records a transaction that sets the key and another one.
func (s *story) transact(outcome Outcome) (first, second *Op) {
	first = s.write(Op{Kind: Put, Key: key, Outcome: outcome})
	second = s.write(Op{Kind: Put, Key: "/d/other", Outcome: outcome})
	first.Txn = []*Op{first, second}
	second.Txn, second.Call, first.Return = first.Txn, first.Call, second.Return
	return first, second
}

func versionOf(o *Op) Version { return Version{o.Value, o.Index} }

// showing is the answer with one key, or with none for the zero version.
func showing(key string, v Version) map[string]Version {
	if v.Value == "" {
		return map[string]Version{}
	}
	return map[string]Version{key: v}
}

// list records a linearizable listing of the present index.
func (s *story) list(shown map[string]Version) *Op {
	return s.do(Op{Kind: List, Key: "/d", Index: s.index, Shown: shown})
}

// peek records a plain read that shows the key as it was when a version was written.
func (s *story) peek(p *Process, v Version) *Op {
	return s.do(Op{Kind: Peek, Process: p, Key: key, Index: v.Index, Shown: showing(key, v)})
}

// follow lets time pass in which a process names a leader.
func (s *story) follow(p *Process, d time.Duration) {
	for end := s.Now() + d; s.Now() < end; time.Sleep(d / 20) {
		s.SawLeader(p)
	}
}

// restart starts the member m, after one of its processes has caught up.
func (s *story) restart() *Process {
	time.Sleep(time.Millisecond)
	return s.Start(Process{Member: "m"})
}

func (s *story) startBlank() *Process {
	time.Sleep(time.Millisecond)
	return s.Start(Process{Member: "m", Blank: true})
}

// putTTL writes a key with a TTL, by a cluster whose time is so much ahead.
func (s *story) putTTL(key string, ttl, ahead time.Duration) *Op {
	return s.write(Op{Kind: Put, Key: key, TTL: ttl, Expiration: time.Now().Add(ttl + ahead)})
}

// work lets time pass in which the cluster acknowledges a TTL each second.
func (s *story) work(d, ahead time.Duration) {
	for end := s.Now() + d; s.Now() < end; time.Sleep(time.Second) {
		s.putTTL("/other", time.Minute, ahead)
	}
}
