package history

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestDurable(t *testing.T) {
	stories{
		"a write is lost": func(s *story) {
			s.put()
			s.list(showing(key, Version{}))
		},
		"an older value is back": func(s *story) {
			old := s.put()
			s.put()
			s.list(showing(key, old))
		},
		"a job is lost": func(s *story) {
			s.write(Op{Kind: Post, Key: "/d", Job: "/d/11"})
			s.list(showing(key, Version{}))
		},
		"two writes get one index": func(s *story) {
			first := s.write(Op{Kind: Put, Key: "/a"})
			s.index--
			s.write(Op{Kind: Put, Key: "/b"}).Call = first.Call
		},
		"half of a transaction without an answer is applied": func(s *story) {
			first, _ := s.transact(Unknown)
			s.list(showing(key, versionOf(first)))
		},
		"fine: all of a transaction without an answer is applied": func(s *story) {
			first, second := s.transact(Unknown)
			s.list(map[string]Version{key: versionOf(first), second.Key: versionOf(second)})
		},
		"fine: a write without an answer is lost": func(s *story) {
			s.write(Op{Kind: Put, Key: key, Outcome: Unknown})
			s.list(showing(key, Version{}))
		},
		"fine: a deletion without an answer has happened": func(s *story) {
			s.put()
			s.do(Op{Kind: Delete, Key: key, Outcome: Unknown})
			s.index++
			s.list(showing(key, Version{}))
		},
	}.check(t, Durable)
}

func TestAtMostOnce(t *testing.T) {
	post := func(s *story, outcome Outcome) Version {
		return versionOf(s.write(Op{Kind: Post, Key: "/d", Outcome: outcome}))
	}
	stories{
		"a job is there twice": func(s *story) {
			job := post(s, Unknown)
			s.index++
			s.list(map[string]Version{"/d/11": job, "/d/12": {job.Value, s.index}})
		},
		"a write is applied after a 503": func(s *story) { s.list(showing("/d/11", post(s, Never))) },
		"nobody wrote a value":           func(s *story) { s.list(showing(key, Version{"x", 5})) },
		"a refused transaction leaves its first write": func(s *story) {
			first, second := s.transact(Never)
			second.Outcome = Refused
			s.list(showing(key, versionOf(first)))
		},
		"nobody deleted a key": func(s *story) {
			v := s.put()
			w, _ := s.Watch(V2, "/d")
			s.Tell(w, Event{Index: 12, Key: key, Prev: v.Index})
		},
		"fine: a write is applied after its timeout, and after the retry": func(s *story) {
			first, retry := post(s, Unknown), post(s, Unknown)
			s.index++
			s.list(map[string]Version{"/d/12": retry, "/d/13": {first.Value, s.index}})
		},
	}.check(t, AtMostOnce)
}

func TestLinearizable(t *testing.T) {
	stories{
		"a listing is stale": func(s *story) {
			old := s.put()
			s.put()
			s.list(showing(key, old)).Index = old.Index
		},
		"a write replaces a value that was gone": func(s *story) {
			old := s.put()
			s.put()
			s.state = old
			s.put()
		},
		"two transactions have another order on each key": func(s *story) {
			a1, a2 := s.transact(Done)
			b1, b2 := s.transact(Done)
			b1.Call, b1.Had, b1.Found = a1.Call, true, a1.Value
			b2.Call, a2.Had, a2.Found = a2.Call, true, b2.Value
		},
		"fine: the listing was sent before the write was acknowledged": func(s *story) {
			old, sent := s.put(), s.Now()
			s.put()
			o := s.list(showing(key, old))
			o.Index, o.Call = old.Index, sent
		},
	}.check(t, Linearizable)
}

func TestRealState(t *testing.T) {
	running := func(s *story, name string) *Process { return s.Start(Process{Member: name, Running: true}) }
	stories{
		"a value does not belong to the index": func(s *story) {
			old := s.put()
			s.put()
			s.peek(running(s, "m"), old).Index = s.index
		},
		"a key is missing": func(s *story) {
			s.put()
			s.peek(running(s, "m"), Version{}).Index = s.index
		},
		"a value comes from the future": func(s *story) { s.peek(running(s, "m"), s.put()).Index-- },
		"a read comes between the writes of a transaction": func(s *story) {
			first, _ := s.transact(Done)
			s.peek(running(s, "m"), versionOf(first))
		},
		"a backup has half of a transaction": func(s *story) {
			first, _ := s.transact(Done)
			s.list(showing(key, Version{Value: first.Value})).Kind = Recall
		},
		"a process goes back": func(s *story) {
			p, old := running(s, "m"), s.put()
			s.peek(p, s.put())
			s.peek(p, old)
		},
		"a proxy is behind all members": func(s *story) {
			p, old := running(s, "m"), s.put()
			s.peek(p, s.put())
			s.peek(s.Start(Process{Member: "proxy", Proxy: true}), old)
		},
		"fine: a member lags": func(s *story) {
			p, old := running(s, "m"), s.put()
			s.put()
			s.peek(p, old)
		},
		"fine: a proxy changes to a member that lags": func(s *story) {
			running(s, "slow")
			p, proxy, old := running(s, "m"), s.Start(Process{Member: "proxy", Proxy: true}), s.put()
			s.peek(p, s.put())
			s.peek(proxy, s.state)
			s.peek(proxy, old)
		},
	}.check(t, RealState)
}

// starts are the cases that guarantees 5 and 6 share. miss makes the cluster do something, and returns
// how a process answers that has missed it.
func starts(miss func(*story) (answer func(*Process))) stories {
	return stories{
		"an empty member answers without a leader": func(s *story) {
			answer := miss(s)
			p := s.startBlank()
			time.Sleep(time.Minute)
			answer(p)
		},
		"a restarted member answers while it follows a leader": func(s *story) {
			answer := miss(s)
			p := s.restart()
			s.follow(p, 10*time.Second)
			answer(p)
		},
		"a restarted member does not wait for a leader": func(s *story) {
			answer := miss(s)
			answer(s.restart())
		},
		"a joiner answers after a restart, and has never caught up": func(s *story) {
			answer := miss(s)
			s.startBlank()
			p := s.restart()
			time.Sleep(time.Minute)
			answer(p)
		},
		"a proxy passes on the answer of an empty member": func(s *story) {
			answer := miss(s)
			s.startBlank()
			answer(s.Start(Process{Member: "proxy", Proxy: true}))
		},
		"fine: a member has restarted without a leader": func(s *story) {
			s.startBlank()
			answer := miss(s)
			p := s.restart()
			time.Sleep(3 * time.Second)
			answer(p)
		},
		"a restarted member has lost its leader again": func(s *story) {
			answer := miss(s)
			p := s.restart()
			s.follow(p, 5*time.Second)
			time.Sleep(3 * time.Second)
			s.follow(p, time.Second)
			answer(p)
		},
		"fine: a member has restarted with a full disk": func(s *story) {
			answer := miss(s)
			p := s.restart()
			s.FillDisk(p)
			s.follow(p, 10*time.Second)
			answer(p)
		},
		"fine: the member runs an older release": func(s *story) {
			answer := miss(s)
			time.Sleep(time.Second)
			answer(s.Start(Process{Member: "m", Blank: true, Older: true}))
		},
		"fine: the member has started before": func(s *story) {
			p := s.startBlank()
			miss(s)(p)
		},
	}
}

func TestCaughtUp(t *testing.T) {
	starts(func(s *story) func(*Process) {
		old := s.put()
		s.put()
		return func(p *Process) { s.peek(p, old) }
	}).check(t, CaughtUp)
}

func TestCurrentRights(t *testing.T) {
	all := starts(func(s *story) func(*Process) {
		v := s.put()
		s.Protect(V2)
		return func(p *Process) { s.peek(p, v).Anonymous = true }
	})
	all["a member has shown a write from after the passwords"] = func(s *story) {
		p := s.startBlank()
		s.put()
		s.Protect(V2)
		s.peek(p, s.put())
		s.peek(p, s.state).Anonymous = true
	}
	all["fine: the passwords are being turned off"] = func(s *story) {
		s.Protect(V2)
		p := s.startBlank()
		s.Unprotect(V2)
		s.peek(p, s.put()).Anonymous = true
	}
	all["fine: only the other API has passwords"] = func(s *story) {
		s.Protect(V3)
		s.peek(s.startBlank(), s.put()).Anonymous = true
	}
	all.check(t, CurrentRights)
}

func TestGaplessWatch(t *testing.T) {
	// told makes three writes, of which a watcher is told some.
	told := func(numbers ...int) func(*story) {
		return func(s *story) {
			before := s.put()
			w, _ := s.Watch(V2, "/d")
			versions := []Version{before, s.put(), s.put(), s.put()}
			for _, n := range numbers {
				s.Tell(w, Event{Index: versions[n].Index, Key: key, Value: versions[n].Value, Prev: versions[n-1].Index})
			}
		}
	}
	stories{
		"an event is left out":          told(1, 3),
		"the first event is left out":   told(2, 3),
		"an event comes twice":          told(1, 2, 2, 3),
		"events come out of order":      told(1, 3, 2),
		"fine: all events come":         told(1, 2, 3),
		"fine: the watch fails halfway": told(1),
		"the event of another key is left out": func(s *story) {
			w, _ := s.Watch(V2, "/d")
			s.write(Op{Kind: Put, Key: "/d/other"})
			v := s.put()
			s.Tell(w, Event{Index: v.Index, Key: key, Value: v.Value})
		},
		"an expiry is left out": func(s *story) {
			w, _ := s.Watch(V2, "/d")
			for range 2 {
				o := s.putTTL(key, time.Second, 0)
				s.Tell(w, Event{Index: o.Index, Key: key, Value: o.Value})
			}
		},
	}.check(t, GaplessWatch)
}

func TestWholeTTL(t *testing.T) {
	const ttl, hour = 10 * time.Second, time.Hour
	// gone sets the clocks while a key has a TTL, and then misses the key.
	gone := func(after time.Duration, clocks ...time.Duration) func(*story) {
		return func(s *story) {
			s.putTTL(key, ttl, 0)
			s.SetClocks(clocks...)
			time.Sleep(after)
			s.list(showing(key, Version{}))
		}
	}
	// corrected sets wrong clocks right. The cluster's time follows after some work.
	corrected := func(after time.Duration) func(*story) {
		return func(s *story) {
			s.SetClocks(hour, hour, hour)
			s.work(time.Minute, hour)
			s.SetClocks(0, hour, 0)
			time.Sleep(time.Minute) // an outage does not count
			s.work(after, hour)
			s.work(time.Minute, 0)
		}
	}
	stories{
		"a key expires early":                        gone(ttl/2, 0, 0, 0),
		"a minority's clock ends a key":              gone(ttl/2, 0, hour, 0),
		"fine: a key expires a second early":         gone(ttl-time.Second, 0, 0, 0),
		"fine: the time steps with a quorum":         gone(ttl/2, 0, hour, hour),
		"the time stays wrong":                       corrected(35 * time.Second),
		"fine: the time is corrected within a while": corrected(25 * time.Second),
		"a minority's clock stamps a key": func(s *story) {
			s.SetClocks(hour, 0, 0)
			s.putTTL(key, ttl, hour)
		},
		"a renewed key ends with its first TTL": func(s *story) {
			s.putTTL(key, ttl, 0)
			time.Sleep(ttl / 2)
			gone(ttl/2, 0, 0, 0)(s)
		},
		"a key outlives its TTL": func(s *story) {
			v := versionOf(s.putTTL(key, ttl, 0))
			s.work(time.Minute, 0)
			s.list(showing(key, v))
		},
		"fine: a key outlives its TTL during an outage": func(s *story) {
			v := versionOf(s.putTTL(key, ttl, 0))
			time.Sleep(time.Minute)
			s.list(showing(key, v))
		},
		"a lease ends early, whatever the clocks say": func(s *story) {
			s.api = V3
			gone(ttl/2, hour, hour, hour)(s)
		},
		"fine: a new leader renews a lease": func(s *story) {
			s.api = V3
			v := versionOf(s.putTTL(key, ttl, 0))
			for range 6 {
				s.term++
				s.work(ttl, 0)
			}
			s.list(showing(key, v))
		},
	}.check(t, WholeTTL)
}

func TestIdentity(t *testing.T) {
	// founded replaces the cluster by others with the same ID, whose indexes and terms begin anew.
	founded := func(origins ...string) func(*story) {
		return func(s *story) {
			for _, origin := range origins {
				s.put()
				*s = story{History: s.Successor(origin), cluster: s.cluster, term: 1}
			}
			s.put()
		}
	}
	stories{
		"the term goes back": func(s *story) {
			s.put()
			s.term--
			s.put()
		},
		"the index goes back": func(s *story) {
			s.put()
			s.index = 3
			s.put()
		},
		"members have different IDs": func(s *story) {
			s.put()
			s.cluster++
			s.put()
		},
		"a restore keeps the ID":                        founded("a backup"),
		"a restore has the ID of another backup":        founded("a backup", "another backup"),
		"fine: the cluster is bootstrapped again":       founded(""),
		"fine: members are restored from the same file": founded("a backup", "a backup"),
		"fine: a restore makes a new ID": func(s *story) {
			s.put()
			*s = story{History: s.Successor("a backup"), cluster: 0xc2, term: 1}
			s.put()
		},
		"fine: a plain read has an older term": func(s *story) {
			p, v := s.startBlank(), s.put()
			s.peek(p, v).Term--
		},
	}.check(t, Identity)
}

func TestViolationNamesItsGuarantee(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &story{History: New(time.Second)}
		s.put()
		p := s.startBlank()
		for range 6 {
			s.peek(p, Version{}).Route = "a key"
		}
		const want = "guarantee 5 (a member catches up before it answers) is broken:\n" +
			"- m (started empty at 3ms) answered a plain read (v2, a key) [4ms, 5ms] at index 0, " +
			"but the cluster had reached index 1 before 3ms\n"
		if got := s.Check().Error(); !strings.HasPrefix(got, want) || !strings.HasSuffix(got, "and 2 more") {
			t.Error(got)
		}
	})
}
