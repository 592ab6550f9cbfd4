//go:build long

package ports

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/netns"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

func TestMain(m *testing.M) { os.Exit(netns.Run(m)) }

// built returns a binary that `make compile-ports` has linked.
func built(t *testing.T, name string) string {
	t.Helper()
	dir := os.Getenv("PANDO_TEST_PORTS")
	if dir == "" {
		need.Test(t, "needs other builds of Pando (make test-ports)")
	}
	return filepath.Join(dir, name)
}

// write sets a key through both APIs. It retries, because a member under QEMU may be very slow.
func write(t *testing.T, endpoint, value string) {
	t.Helper()
	v3 := content.Connect(t, endpoint)
	server.Eventually(t, "a write to each API", func() error {
		_, errV2 := server.FetchOK(http.DefaultClient, http.MethodPut, endpoint+"/v2/raw/a/b", value)
		_, errV3 := v3.Put(server.Context(t), "a", value)
		return errors.Join(errV2, errV3)
	})
}

// awaitValue waits until both APIs have the value of a call of write.
func awaitValue(t *testing.T, endpoint, value string) {
	t.Helper()
	server.AwaitAnswer(t, endpoint+"/v2/raw/a/b", http.StatusOK, value)
	v3 := content.Connect(t, endpoint)
	server.Until(t, "the v3 value "+value, func() bool {
		got, err := v3.Get(server.Context(t), "a")
		return err == nil && len(got.Kvs) == 1 && string(got.Kvs[0].Value) == value
	})
}

// start allows for the slow start under QEMU.
func start(t *testing.T, binary string, o server.Options) *server.Server {
	t.Helper()
	o.Binary = binary
	s := server.Launch(t, o)
	must.Succeed(t, s.Ready(5*server.Patience))
	return s
}

// smoke passes a data directory from a build to the normal build and back, with kill -9 in between.
// It returns the last server, which the build has restored from a backup.
func smoke(t *testing.T, binary string) *server.Server {
	o := server.Options{Dir: filepath.Join(t.TempDir(), "data"), Peer: server.FreeAddr(t)}
	s := start(t, binary, o)
	for i, next := range []string{server.Build(t), binary} {
		server.Launch(t, server.Options{Binary: next, Dir: o.Dir}).Exits(t, 1, "locked by another process")
		value := fmt.Sprint("before kill ", i)
		write(t, s.Endpoint, value)
		s.Kill()
		s = start(t, next, o)
		awaitValue(t, s.Endpoint, value)
	}

	lease := server.Do(t, s.Endpoint, http.MethodPut, "/v2/keys/lease", "ttl", "1", "prevExist", "false")
	server.AwaitAnswer(t, fmt.Sprint(s.Endpoint, "/v2/keys/lease?wait=true&waitIndex=", lease.Index+1), http.StatusOK, `"expire"`)
	must.Return(t)(content.Connect(t, s.Endpoint).Defragment(server.Context(t), s.Endpoint))

	write(t, s.Endpoint, "in the backup")
	backup, restored := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "data")
	server.Pando(t, "--endpoints", s.Endpoint, "backup", backup)
	must.Succeed(t, s.Stop())
	must.Run(t, binary, "restore", backup, "--data-dir", restored)
	s = start(t, binary, server.Options{Dir: restored})
	awaitValue(t, s.Endpoint, "in the backup")
	return s
}

func TestPortableBuild(t *testing.T) {
	t.Parallel()
	smoke(t, built(t, "portable")).Said(t, "portable build")
}

func TestARM64(t *testing.T) {
	t.Parallel()
	need.Test(t, need.Program("qemu-aarch64"))
	emulated := filepath.Join(t.TempDir(), "pando")
	server.WriteProgram(t, emulated, fmt.Sprintf("#!/bin/sh\nexec qemu-aarch64 %q \"$@\"\n", built(t, "linux-arm64")))
	smoke(t, emulated)
}

// The killed leader comes back as the normal build, so the two builds also replicate to each other.
func TestPortableCluster(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3, Binary: cluster.At(t, built(t, "portable"))})
	old := c.AwaitLeader()
	write(t, old.Endpoint, "with three members")
	old.Kill()
	leader := c.AwaitLeader(c.Without(old)...)
	awaitValue(t, leader.Endpoint, "with three members")
	write(t, leader.Endpoint, "with two members")
	old.Become(cluster.At(t, ""))
	old.Start()
	for _, m := range c.Members() {
		awaitValue(t, m.Endpoint, "with two members")
	}
}
