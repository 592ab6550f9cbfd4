//go:build long

package offsite

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pando/test/harness/bucket"
	"pando/test/harness/must"
	"pando/test/harness/netns"
	"pando/test/harness/server"
)

func TestMain(m *testing.M) {
	os.Setenv("AWS_ACCESS_KEY_ID", bucket.ID)
	os.Setenv("AWS_SECRET_ACCESS_KEY", bucket.Secret)
	os.Exit(netns.Run(m))
}

const (
	success  = "pando_offsite_last_success_timestamp_seconds"
	restored = "restored from the bucket"
)

// awaitUpload waits until one of the servers says that the bucket has all writes so far.
func awaitUpload(t testing.TB, servers ...*server.Server) {
	t.Helper()
	now := float64(time.Now().UnixMicro()) / 1e6
	server.Until(t, "an upload", func() bool {
		return slices.ContainsFunc(servers, func(s *server.Server) bool { return server.Metric(t, s.Endpoint, success) > now })
	})
}

var failureLine = regexp.MustCompile(`\npando_offsite_failures_total\S+ (\d+)`)

func failures(t testing.TB, s *server.Server) (sum int) {
	for _, match := range failureLine.FindAllStringSubmatch(server.Get(t, s.Endpoint+"/metrics"), -1) {
		n, _ := strconv.Atoi(match[1])
		sum += n
	}
	return sum
}

// single starts a server that has /k, and has uploaded it.
func single(t testing.TB, b *bucket.Bucket, flags ...string) *server.Server {
	t.Helper()
	s := server.Start(t, server.Options{Args: b.Flags(flags...)})
	server.Put(t, s.Endpoint, "/k", "first")
	awaitUpload(t, s)
	return s
}

func expectValue(t testing.TB, s *server.Server, want string) {
	t.Helper()
	if a := server.Do(t, s.Endpoint, "GET", "/v2/keys/k?quorum=true"); !a.OK() || a.Node.Value != want {
		t.Fatalf("/k is %v, want %s", a, want)
	}
}

// three describes a cluster with etcd's flags.
func three(t testing.TB) []server.Options {
	all := make([]server.Options, 3)
	var list []string
	for i := range all {
		all[i] = server.Options{Name: fmt.Sprint("m", i), Peer: server.FreeAddr(t), Client: server.FreeAddr(t)}
		list = append(list, all[i].Name+"=http://"+all[i].Peer)
	}
	for i := range all {
		all[i].Bootstrap = []string{"--initial-cluster", strings.Join(list, ",")}
	}
	return all
}

// launch starts members, on empty directories unless they name one.
func launch(t testing.TB, flags []string, members ...server.Options) (all []*server.Server) {
	for _, o := range members {
		o.Args = flags
		all = append(all, server.Launch(t, o))
	}
	return all
}

func kill(servers ...*server.Server) {
	for _, s := range servers {
		s.Kill()
	}
}

type inspection struct {
	Index, Keys uint64
	V3          struct{ Revision, Keys, Users uint64 }
	Timelines   []struct{ Chains []struct{ Chain string } }
}

// inspect runs the restore test, which has to pass.
func inspect(t testing.TB, b *bucket.Bucket, flags ...string) (found inspection) {
	t.Helper()
	out := server.Pando(t, append([]string{"inspect", b.URL, "--backup-key", b.Key, "-o", "json"}, flags...)...)
	must.Succeed(t, json.Unmarshal([]byte(out[strings.Index(out, "{"):]), &found))
	return found
}

func now() string { return time.Now().Format(time.RFC3339Nano) }

// timeAfter returns the time that a message names after some words.
func timeAfter(t testing.TB, words, message string) string {
	t.Helper()
	match := regexp.MustCompile(words + ` (\d{4}-\S+Z)`).FindStringSubmatch(message)
	if match == nil {
		t.Fatalf("no time follows %q: %s", words, message)
	}
	return match[1]
}
