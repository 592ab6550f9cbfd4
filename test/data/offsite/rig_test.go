//go:build long

package offsite

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pando/test/harness/bucket"
	"pando/test/harness/cluster"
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

// poll is server.Until for a condition that takes a page of metrics or a list of the bucket to check.
// Both are expensive, and change only once a second.
func poll(t testing.TB, what string, holds func() bool) {
	t.Helper()
	pace := time.Tick(200 * time.Millisecond)
	server.Until(t, what, func() bool {
		<-pace
		return holds()
	})
}

// awaitUpload waits until one of the servers says that the bucket has all writes so far.
func awaitUpload(t testing.TB, servers ...*server.Server) {
	t.Helper()
	now := float64(time.Now().UnixMicro()) / 1e6
	poll(t, "an upload", func() bool {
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

// three prepares a cluster with etcd's flags.
func three(t testing.TB) *cluster.Cluster {
	return cluster.New(t, cluster.Options{Size: 3, Direct: true})
}

func processes(members ...*cluster.Member) (all []*server.Server) {
	for _, m := range members {
		all = append(all, m.Process())
	}
	return all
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
