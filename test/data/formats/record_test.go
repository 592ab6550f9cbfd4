package formats

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"pando/test/harness/fixtures"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

var toRecord = flag.Bool("record", false, "add the data of the last release to the fixtures")

// decades is a TTL in seconds that outlasts the fixtures.
const decades = "2000000000"

// TestRecord lets today's program write an archive and open it again, so the recording stays in
// order for the next format. With -record, the last release writes the archive, which joins the
// fixtures.
func TestRecord(t *testing.T) {
	binary, dir := beginRecording(t)
	recordPlain(t, binary, dir)
	recordManaged(t, binary, dir)
	recordGuarded(t, binary, dir)
	recordLate(t, binary, filepath.Join(dir, lateDir))
	recordQuiet(t, binary, filepath.Join(dir, quietDir))
	recordEnded(t, binary, filepath.Join(dir, endedDir))
	archive(t, dir, fixtures.OfPando(server.LastVersion()))
	opensWhole(t, dir)
}

// beginRecording returns the program that writes, and an empty directory for its data.
func beginRecording(t *testing.T) (binary, dir string) {
	need.Long(t)
	dir = filepath.Join(t.TempDir(), "pando")
	must.Succeed(t, os.Mkdir(dir, 0o700))
	if *toRecord {
		return server.LastRelease(t), dir
	}
	return server.Build(t), dir
}

// archive adds dir to the fixtures, if the last release has written it.
func archive(t *testing.T, dir, name string) {
	if *toRecord {
		must.Run(t, "tar", "--create", "--gzip", "--sparse", "--exclude=*.tmp",
			"--file", filepath.Join("../../harness/fixtures", name), "--directory", filepath.Dir(dir), filepath.Base(dir))
	}
}

// recordPlain fills a server with etcd's flags, and kills it, so that a log follows the snapshot.
func recordPlain(t *testing.T, binary, dir string) {
	//lint:ignore SA1019 The fixtures have the kind of key that users of these releases made.
	key, err := age.GenerateX25519Identity()
	must.Succeed(t, err, os.WriteFile(filepath.Join(dir, bucketKey), fmt.Appendln(nil, key), 0o600))
	o := server.Options{Binary: binary, Dir: filepath.Join(dir, plainDir), Args: []string{
		"--snapshot-count=50", "--site=fra", "--backup-key", filepath.Join(dir, bucketKey),
		"--backup-url", "file://" + filepath.Join(dir, bucketDir) + "?every=1s",
	}}
	s := server.Start(t, o)
	prepare(t, s)
	write(t, s, "in the snapshot", 60)
	awaitSnapshot(t, s.Dir)
	must.Succeed(t, s.Stop())

	o.Args = append(o.Args, "--snapshot-count=10000")
	s = server.Start(t, o)
	awaitUpload(t, s)
	last := write(t, s, "in the log", 10)
	content.Settle(t, s.Endpoint)
	must.Run(t, binary, "backup", "--endpoints", s.Endpoint, filepath.Join(dir, backupFile))
	awaitUpload(t, s)
	server.RealEtcdctl(t, "3", "--endpoints", s.Endpoint, "snapshot", "save", filepath.Join(dir, etcdctlFile))
	showAll(t, s, last).save(t, dir)
	s.Kill()
}

// prepare gives both APIs a root and a restricted user, and shares a directory. The passwords stay off.
func prepare(t *testing.T, s *server.Server) {
	for _, request := range [][2]string{
		{"users/root", `{"user":"root","password":"secret"}`},
		{"roles/app", `{"role":"app","permissions":{"kv":{"read":["/app/*"],"write":["/app/k1"]}}}`},
		{"users/app", `{"user":"app","password":"other","roles":["app"]}`},
	} {
		server.Send(t, http.MethodPut, s.Endpoint+"/v2/auth/"+request[0], request[1], "Content-Type", "application/json")
	}
	c := content.Connect(t, s.Endpoint)
	must.Return(t)(c.UserAdd(t.Context(), "root", "secret"))
	must.Return(t)(c.RoleAdd(t.Context(), "root"))
	must.Return(t)(c.UserGrantRole(t.Context(), "root", "root"))
	server.Send(t, http.MethodPut, s.Endpoint+"/v2/shares/shared", "")
}

// write makes n plain writes and one write of each other kind, and returns the last v2 index.
func write(t *testing.T, s *server.Server, value string, n int) uint64 {
	do := func(method, key string, form ...string) {
		if a := server.Do(t, s.Endpoint, method, "/v2/keys"+key, form...); !a.OK() {
			t.Fatalf("%s %s: %v", method, key, a)
		}
	}
	for i := range n {
		do(http.MethodPut, fmt.Sprint("/app/k", i%20), "value", fmt.Sprint(value, i))
	}
	do(http.MethodPut, "/app/k1", "value", "swapped", "prevExist", "true")
	do(http.MethodDelete, "/app/k2")
	do(http.MethodPost, "/queue", "value", value)
	do(http.MethodPut, fmt.Sprint("/_hidden/k", n), "value", "grüße\n\x00"+value)
	do(http.MethodPut, fmt.Sprint("/ttl/key", n), "value", value, "ttl", decades)
	do(http.MethodPut, fmt.Sprint("/ttl/dir", n), "dir", "true", "ttl", decades)
	content.FillV3(t, s.Endpoint, rand.New(rand.NewPCG(uint64(n), 0)), n)
	do(http.MethodPut, fmt.Sprint("/shared/by-v2-", n), "value", value)
	must.Return(t)(content.Connect(t, s.Endpoint).Put(t.Context(), fmt.Sprint("/shared/by-v3-", n), value))
	server.Send(t, http.MethodPost, s.Endpoint+"/v2/txn", strings.ReplaceAll(
		`{"ops":[{"method":"PUT","key":"/txn/a","value":"V"},{"method":"DELETE","key":"/app/k3"}]}`, "V", value))
	return server.Put(t, s.Endpoint, "/last", value).Index
}

func awaitUpload(t *testing.T, s *server.Server) {
	now := float64(time.Now().UnixMicro()) / 1e6
	server.Until(t, "an upload", func() bool {
		return server.Metric(t, s.Endpoint, "pando_offsite_last_success_timestamp_seconds") > now
	})
}

// show asks a release for the data that all members have.
func show(t *testing.T, s *server.Server, last uint64) shown {
	all := shown{V2: content.Read(t, s.Endpoint, last), Time: time.Now(),
		Routes: map[string]any{}, Local: map[string]any{}, Recent: map[string]any{}}
	all.V3 = new(content.ReadV3(t, s.Endpoint, 2))
	for _, path := range []string{"/v2/auth/users", "/v2/auth/roles", "/v2/shares"} {
		all.Routes[path] = responseOf(t, s, path)
	}
	return all
}

// showAll also asks for what only this member has stored.
func showAll(t *testing.T, s *server.Server, last uint64) shown {
	all := show(t, s, last)
	const history = "/v2/history?key=/app&recursive=true"
	all.Local[history] = responseOf(t, s, history)
	past := fmt.Sprint("/v2/past/keys/app?index=", last-12)
	all.Recent[past] = map[string]any{"node": responseOf(t, s, past).(map[string]any)["node"]}
	// The oldest entry is from the first run, whose clean stop has stored it.
	const warnings = "/v2/top?recent=1h"
	first := responseOf(t, s, warnings).(map[string]any)["recent"].([]any)[0].(map[string]any)
	entry := map[string]any{"message": first["message"], "first": first["first"]}
	all.Recent[warnings] = map[string]any{"recent": []any{entry}}
	return all
}

func recordManaged(t *testing.T, binary, dir string) {
	m := managed.Launch(t, server.Options{Binary: binary, Dir: filepath.Join(dir, managedDir),
		Name: "m1", Bootstrap: []string{"--init"}})
	m.Await(t)
	m.Pando(t, "set", "/k", "behind the CA")
	issue := m.Command(t, "cert", "app", "--allow", "/app/", "--ttl", "3600d", "--out", filepath.Join(dir, holderDir))
	issue.Path = binary
	must.Succeed(t, issue.Run())
	must.Succeed(t, m.Stop())
}
