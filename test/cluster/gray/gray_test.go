//go:build long

package gray

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"slices"
	"sync"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/need"
)

type scenario struct {
	name  string // of the subtest
	fault string // for the table
	run   func(*rig)
}

var scenarios = slices.Concat(diskScenarios, networkScenarios, absenceScenarios)

var tableFile = flag.String("table", "", "also run etcd, and write the times of both to this `file`")

func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "6") // scenarios mostly wait; the command line still overrides it
	code := need.Suite(m, need.Root(), need.Program("ip", "strace", "nft", "vde_switch", "wirefilter"))
	if code == 0 && *tableFile != "" && len(results.all) > 0 {
		if err := os.WriteFile(*tableFile, []byte(results.table()), 0o644); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}
	os.Exit(code)
}

func TestGray(t *testing.T) {
	pando := cluster.At(t, "")
	for _, s := range scenarios {
		t.Run(s.name+"/pando", func(t *testing.T) {
			t.Parallel()
			r := &rig{t: t, fault: s.fault, binary: pando}
			s.run(r)
			for _, m := range r.Members() { // many scenarios leave their fault in place
				m.CheckStatus(put(m, 1))
			}
		})
		if *tableFile == "" {
			continue
		}
		etcd := cluster.At(t, "etcd")
		t.Run(s.name+"/etcd", func(t *testing.T) {
			t.Parallel()
			var running sync.WaitGroup
			running.Go(func() { s.run(&rig{t: excused{t}, fault: s.fault, binary: etcd}) })
			running.Wait()
		})
	}
}

// excused is a test whose failures are only logged. A fatal one still ends the goroutine.
type excused struct{ testing.TB }

func (e excused) Error(args ...any)                 { e.Log("excused:", fmt.Sprint(args...)) }
func (e excused) Errorf(format string, args ...any) { e.Error(fmt.Sprintf(format, args...)) }
func (e excused) Fatalf(format string, args ...any) { e.Fatal(fmt.Sprintf(format, args...)) }

func (e excused) Fatal(args ...any) {
	e.Error(args...)
	runtime.Goexit()
}
