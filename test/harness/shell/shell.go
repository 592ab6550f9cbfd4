// Package shell runs sessions that are written down in testdata/*.txtar as a user at a shell would type them, with
// the real binary.
//
// Besides testscript's own commands there are two. `code N prog args...` runs a program that has to exit with code N,
// where `! exec` would take any. `free NAME` sets the variable to a host:port that nobody listens on.
package shell

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"pando/test/harness/server"
)

// Run runs the sessions, each as a test, where the binary has all these names. Prepare may be nil; it sets variables
// of each session's own.
func Run(t *testing.T, names []string, prepare func(set func(name, value string))) {
	RunIn(t, "testdata", names, prepare)
}

// RunIn is Run for the sessions of another directory.
func RunIn(t *testing.T, dir string, names []string, prepare func(set func(name, value string))) {
	binary := server.Build(t)
	testscript.Run(t, testscript.Params{
		Dir: dir,
		Setup: func(e *testscript.Env) error {
			for _, variable := range slices.Concat(server.PatientClient, server.PatientEtcdctl) {
				name, value, _ := strings.Cut(variable, "=")
				e.Setenv(name, value)
			}
			if prepare != nil {
				prepare(e.Setenv)
			}
			bin := filepath.Join(e.WorkDir, ".bin")
			e.Setenv("PATH", bin+string(filepath.ListSeparator)+e.Getenv("PATH"))
			err := os.Mkdir(bin, 0o700)
			for _, name := range names {
				err = errors.Join(err, os.Symlink(binary, filepath.Join(bin, name)))
			}
			return err
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"code": code,
			"free": func(ts *testscript.TestScript, neg bool, args []string) { ts.Setenv(args[0], server.FreeAddr(t)) },
		},
		RequireExplicitExec: true,
	})
}

func code(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: code N program [argument ...]")
	}
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	err = ts.Exec(args[1], args[2:]...)
	var exit *exec.ExitError
	got := 0
	if errors.As(err, &exit) {
		got = exit.ExitCode()
	} else {
		ts.Check(err)
	}
	if got != want {
		ts.Fatalf("exit code %d, want %d", got, want)
	}
}
