package main

import (
	"strings"
	"testing"
)

// A package of which nothing ran says SKIP, one that ran says ok, and of one that failed there is what its failed tests wrote.
func TestSummary(t *testing.T) {
	var out strings.Builder
	s := summary{to: &out, seed: "7", packages: map[string]*pkg{}}
	for line := range strings.Lines(`{"Action":"output","Package":"p/skipped","Test":"TestA","Output":"    a_test.go:1: left out: needs root\n"}
{"Action":"skip","Package":"p/skipped","Test":"TestA"}
{"Action":"pass","Package":"p/skipped","Elapsed":1}
{"Action":"output","Package":"p/whole","Output":"left out: needs etcd\n"}
{"Action":"output","Package":"p/whole","Output":"testing: warning: no tests to run\n"}
{"Action":"pass","Package":"p/whole"}
{"Action":"pass","Package":"p/ok","Test":"TestB"}
{"Action":"pass","Package":"p/ok","Test":"TestC/inside"}
{"Action":"pass","Package":"p/ok","Test":"TestC"}
{"Action":"skip","Package":"p/ok","Test":"TestD"}
{"Action":"output","Package":"p/ok","Output":"CPU time with servers: 0.4s\n"}
{"Action":"pass","Package":"p/ok","Elapsed":2.5}
{"Action":"output","Package":"p/bad","Test":"TestE","Output":"=== RUN   TestE\n"}
{"Action":"output","Package":"p/bad","Test":"TestE","Output":"    e_test.go:1: wrong\n"}
{"Action":"output","Package":"p/bad","Test":"TestF","Output":"    f_test.go:1: only a remark\n"}
{"Action":"fail","Package":"p/bad","Test":"TestE"}
{"Action":"pass","Package":"p/bad","Test":"TestF"}
{"Action":"output","Package":"p/bad","Output":"FAIL\tp/bad\n"}
{"Action":"fail","Package":"p/bad"}
{"Action":"fail","Package":"p/hung"}
`) {
		s.take([]byte(line))
	}
	if want := `SKIP  p/skipped  needs root
SKIP  p/whole  needs etcd
ok    p/ok  2.5s, CPU 0.4s, passed: 2, skipped: 1
    e_test.go:1: wrong
FAIL	p/bad
`; out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
	s.skipped = append(s.skipped, "needs etcd")
	want := `not run:   2  needs etcd
not run:   1  needs root
FAILED: p/bad TestE
FAILED: p/hung
3 passed, 2 failed, 3 skipped, with PANDO_TEST_SEED=7
`
	if got := s.report(); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestReasonIsRepeatedAfterALongLog(t *testing.T) {
	const (
		step, reason = "    a_test.go:1: a step\n", "    a_test.go:2: wrong answer\n"
		server, log  = "    server.go:3: pando on /data wrote:\n", "        a line of the log\n"
		said         = "    TestA said:\n"
		verdict      = "--- FAIL: TestA (1.00s)\n"
	)
	repeat := strings.Repeat
	for written, reminder := range map[string]string{
		reason + server + repeat(log, 3):                      "",
		reason + repeat(log, 20) + server + repeat(log, 100):  said + reason,
		repeat(step, 20) + reason + server + repeat(log, 100): said + repeat(step, 7) + reason,
		"panic: wrong\n" + repeat(log, 100):                   said + "panic: wrong\n" + repeat(log, 7),
	} {
		var output []event
		for line := range strings.Lines(written + verdict) {
			output = append(output, event{Test: "TestA", Output: line})
		}
		var got strings.Builder
		printFailures(&got, output)
		if want := written + reminder + verdict; got.String() != want {
			t.Errorf("got\n%swant\n%s", &got, want)
		}
	}
}
