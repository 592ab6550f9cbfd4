//go:build long

// Package past tests reads of earlier states, and undo, on real servers and clusters.
//
// A read with --at has to return what a read returned at that time, and undo has to restore that state.
// The tests cover random histories, restarts, purged logs, absent members and 20,000 keys (100,000 in
// `make bench-timing`).
package past

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/client"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// user has both APIs and the command-line client of some members.
type user struct {
	t         *testing.T
	ctx       context.Context
	endpoints []string
	v2        *client.Client
	v3        *clientv3.Client
}

func connect(t *testing.T, endpoints ...string) *user {
	t.Helper()
	u := &user{t: t, ctx: t.Context(), endpoints: endpoints}
	var err error
	u.v2, err = client.New(client.Config{Endpoints: endpoints, Timeout: server.Patience})
	u.ok(nil, err)
	u.v3 = content.Connect(t, endpoints...)
	return u
}

func (u *user) ok(_ any, err error) {
	u.t.Helper()
	must.Succeed(u.t, err)
}

func (u *user) command(args ...any) *exec.Cmd {
	words := []string{"--no-sync", "--endpoints", strings.Join(u.endpoints, ",")}
	for _, arg := range args {
		words = append(words, fmt.Sprint(arg))
	}
	return exec.CommandContext(u.ctx, server.Build(u.t), words...)
}

// pando runs a command that has to end with a status and to say a text, and returns its output.
func (u *user) pando(status int, text string, args ...any) string {
	u.t.Helper()
	cmd := u.command(args...)
	out, _ := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != status || !strings.Contains(string(out), text) {
		u.t.Fatalf("pando %v: %v, want status %d and %q:\n%s", args, cmd.ProcessState, status, text, out)
	}
	return string(out)
}

// set writes a v2 key, and returns the index of that change.
func (u *user) set(key, value string) uint64 {
	u.t.Helper()
	r, err := u.v2.Set(u.ctx, key, value, client.SetOptions{})
	u.ok(nil, err)
	return r.Node.ModifiedIndex
}

// removeAll removes a v2 directory, and returns the index of that change.
func (u *user) removeAll(dir string) uint64 {
	u.t.Helper()
	r, err := u.v2.Delete(u.ctx, dir, client.DeleteOptions{Recursive: true})
	u.ok(nil, err)
	return r.Node.ModifiedIndex
}

// fill writes so many v2 keys into a hundred directories.
func (u *user) fill(dir string, keys int) {
	const writers = 64
	var running sync.WaitGroup
	for w := range writers {
		running.Go(func() {
			for i := w; i < keys; i += writers {
				server.Eventually(u.t, "a write", func() error {
					_, err := u.v2.Set(u.ctx, fmt.Sprintf("%s/%d/%d", dir, i%100, i), fmt.Sprint("value ", i), client.SetOptions{})
					return err
				})
			}
		})
	}
	running.Wait()
}

var everything = client.GetOptions{Recursive: true, Hidden: true, Quorum: true}

// text has all of a tree but the seconds that are left.
func text(root *client.Node) string {
	var b strings.Builder
	root.Walk(func(n *client.Node) {
		fmt.Fprintf(&b, "%q %v %q %d %d %v\n", n.Key, n.Dir, n.Value, n.CreatedIndex, n.ModifiedIndex, n.Expiration)
	})
	return b.String()
}

// content is text without indexes, which an undo does not bring back.
func (u *user) content(dir string) string {
	u.t.Helper()
	r, err := u.v2.Get(u.ctx, dir, everything)
	u.ok(nil, err)
	r.Node.Walk(func(n *client.Node) { n.CreatedIndex, n.ModifiedIndex = 0, 0 })
	return text(r.Node)
}
