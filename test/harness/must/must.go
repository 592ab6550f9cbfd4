// Package must ends a test when one of its steps fails. The test's goroutine calls it.
//
//	must.Succeed(t, os.Remove(file))
//	must.Return(t)(client.Put(ctx, "a", "1"))
package must

import (
	"errors"
	"os"
	"os/exec"
	"testing"
)

// Succeed ends the test unless all errors are nil.
func Succeed(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// Return is Succeed for a call that also returns a value, which is dropped.
func Return(t testing.TB) func(any, error) {
	return func(_ any, err error) {
		t.Helper()
		Succeed(t, err)
	}
}

// Read returns the content of a file.
func Read(t testing.TB, file string) []byte {
	t.Helper()
	data, err := os.ReadFile(file)
	Succeed(t, err)
	return data
}

// Run runs a program, and returns its standard output and standard error.
func Run(t testing.TB, program string, args ...string) string {
	t.Helper()
	return Output(t, exec.Command(program, args...))
}

// Output is Run for a prepared command.
func Output(t testing.TB, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}
