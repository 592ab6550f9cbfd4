package server

import (
	"os"
	"os/exec"
	"slices"
	"testing"

	"pando/test/harness/must"
)

// Pando runs a command of the binary, which has to succeed, and returns all that it printed.
func Pando(t testing.TB, args ...string) string {
	t.Helper()
	return must.Run(t, Build(t), args...)
}

// TryPando is Pando for a command that may fail.
func TryPando(t testing.TB, args ...string) (output string, status int) {
	t.Helper()
	cmd := exec.Command(Build(t), args...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// Etcdctl returns a command that runs the binary as etcd's v3 client.
func Etcdctl(t testing.TB, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), Build(t), args...)
	cmd.Args[0], cmd.Env = "etcdctl", append([]string{"ETCDCTL_API=3", "PATH=" + os.Getenv("PATH")}, PatientEtcdctl...)
	return cmd
}

// RealEtcdctl is Pando for etcd's own client in PATH. The API is "2" or "3".
func RealEtcdctl(t testing.TB, api string, args ...string) string {
	t.Helper()
	if api == "2" {
		args = slices.Concat(PatientFlags, args)
	}
	cmd := exec.Command("etcdctl", args...)
	cmd.Env = slices.Concat(os.Environ(), PatientEtcdctl, []string{"ETCDCTL_API=" + api})
	return must.Output(t, cmd)
}
