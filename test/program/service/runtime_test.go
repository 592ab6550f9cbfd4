//go:build long

package service

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"pando/test/harness/keys"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// What flags and the environment say about memory and processors holds, and /metrics shows it.
func TestRuntime(t *testing.T) {
	processors := map[string]float64{
		"": float64(max(4, runtime.NumCPU())), "1": 1, "3": 3,
	}
	if runtime.GOMAXPROCS(0) != runtime.NumCPU() {
		delete(processors, "") // somebody has limited this test, and so the server
	}
	for given, want := range processors {
		s := server.Start(t, server.Options{Env: []string{"GOMAXPROCS=" + given}})
		if got := server.Metric(t, s.Endpoint, "go_sched_gomaxprocs_threads"); got != want {
			t.Errorf("GOMAXPROCS=%s: %v processors, want %v", given, got, want)
		}
		if err := s.Stop(); err != nil {
			t.Error(err)
		}
	}
	for _, c := range []struct {
		args, env []string
		limit     float64
		percent   float64
	}{
		{nil, []string{"GOMEMLIMIT=100MiB", "GOGC=50"}, 100 << 20, 50},
		{[]string{"--memory-limit", "200"}, []string{"GOMEMLIMIT=100MiB", "GOGC=100"}, 200 << 20, 100},
		{nil, []string{"PANDO_MEMORY_LIMIT=200", "GOGC=200"}, 200 << 20, 200},
	} {
		s := server.Start(t, server.Options{Args: c.args, Env: c.env})
		if got := server.Metric(t, s.Endpoint, "go_gc_gomemlimit_bytes"); got != c.limit {
			t.Errorf("%q, %q: a limit of %v bytes, want %v", c.args, c.env, got, c.limit)
		}
		if got := server.Metric(t, s.Endpoint, "go_gc_gogc_percent"); got != c.percent {
			t.Errorf("%q, %q: the collector is set to %v %%, want %v", c.args, c.env, got, c.percent)
		}
		if err := s.Stop(); err != nil {
			t.Error(err)
		}
	}
}

// A process that may use one processor of several knows it.
func TestFewerProcessors(t *testing.T) {
	need.Test(t, need.Program("taskset"))
	script := filepath.Join(t.TempDir(), "pando")
	allowed := matches(t, "/proc/self/status", `Cpus_allowed_list:\s*(\d+)`)[0][1]
	text := "#!/bin/sh\nexec taskset --cpu-list " + allowed + " " + server.Build(t) + " \"$@\"\n"
	server.WriteProgram(t, script, text)
	s := server.Start(t, server.Options{Binary: script})
	machine, want := len(matches(t, "/proc/stat", `(?m)^cpu\d+ `)), 2.0
	if machine == 1 {
		want = 4
	} else if said := fmt.Sprintf("this process may use 1 of %d processors", machine); !strings.Contains(s.Log(), said) {
		t.Errorf("it does not say %q:\n%s", said, s.Log())
	}
	if got := server.Metric(t, s.Endpoint, "go_sched_gomaxprocs_threads"); got != want {
		t.Errorf("%v processors, want %v", got, want)
	}
}

// matches returns the matches of a pattern in a file, which must have one.
func matches(t *testing.T, file, pattern string) [][]string {
	t.Helper()
	text, err := os.ReadFile(file)
	found := regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1)
	if len(found) == 0 {
		t.Fatalf("%s has no %s (%v)", file, pattern, err)
	}
	return found
}

// Where little is in use, garbage may gather; with more in use, and if the environment says so, as much as there is in use.
func TestGarbage(t *testing.T) {
	const usual, much = 100, 32 << 20
	for _, given := range []string{"", "100"} {
		s := server.Start(t, server.Options{Env: []string{"GOGC=" + given}})
		c := keys.New(s.Endpoint, 1)
		defer c.Close()
		put := func(key string, size int) {
			t.Helper()
			a, err := c.Do(t.Context(), http.MethodPut, keys.Path(key), keys.Form("value", strings.Repeat("v", size)))
			if err != nil || !a.OK() {
				t.Fatalf("%v: %v", a, err)
			}
		}
		collections := func() float64 { return server.Metric(t, s.Endpoint, "go_gc_duration_seconds_count") }
		percent := func() float64 { return server.Metric(t, s.Endpoint, "go_gc_gogc_percent") }
		for before := collections(); collections() < before+3; {
			put("/k", 1000)
		}
		server.Await(t, "GOGC="+given+" for little", 30*time.Second, func() error {
			if got := percent(); got > usual != (given == "") {
				put("/k", 1000)
				return fmt.Errorf("%v %%", got)
			}
			return nil
		})
		for i := range much / 100_000 {
			put(fmt.Sprintf("/many/%d", i), 100_000)
		}
		server.Await(t, "the usual for much", 30*time.Second, func() error {
			if got := percent(); got != usual {
				put("/k", 100_000)
				return fmt.Errorf("%v %%", got)
			}
			return nil
		})
		if err := s.Stop(); err != nil {
			t.Error(err)
		}
	}
}
