package formats

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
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

var toRecord = flag.String("record", "", "the release whose data TestRecord adds to the fixtures")

// decades is a TTL in seconds that outlasts the fixtures.
const decades = "2000000000"

// release is a version in server.Releases.
type release string

func (r release) atLeast(version string) bool { return r.position() >= release(version).position() }

func (r release) position() int {
	return slices.IndexFunc(server.Releases, func(row struct{ Version, Commit string }) bool {
		return row.Version == string(r)
	})
}

// TestRecord lets today's program write an archive and open it again, so the recording stays in
// order for the next format. With -record, a release writes the archive, which joins the fixtures.
func TestRecord(t *testing.T) {
	r, binary, dir := beginRecording(t)
	recordPlain(t, r, binary, dir)
	if r.atLeast("1.1.0") {
		recordManaged(t, r, binary, dir)
	}
	if r.atLeast("1.13.0") {
		recordGuarded(t, binary, dir)
	}
	if r.atLeast("1.14.0") {
		recordLate(t, binary, filepath.Join(dir, lateDir))
	}
	archive(t, dir, fixtures.OfPando(string(r)))
	opensWhole(t, dir)
}

// beginRecording returns the program that writes, and an empty directory for its data.
func beginRecording(t *testing.T) (r release, binary, dir string) {
	need.Long(t)
	dir = filepath.Join(t.TempDir(), "pando")
	must.Succeed(t, os.Mkdir(dir, 0o700))
	if *toRecord != "" {
		return release(*toRecord), server.Release(t, *toRecord), dir
	}
	return release(server.LastVersion()), server.Build(t), dir
}

// archive adds dir to the fixtures, if a release has written it.
func archive(t *testing.T, dir, name string) {
	if *toRecord != "" {
		must.Run(t, "tar", "--create", "--gzip", "--sparse", "--exclude=*.tmp",
			"--file", filepath.Join("../../harness/fixtures", name), "--directory", filepath.Dir(dir), filepath.Base(dir))
	}
}

// recordPlain fills a server with etcd's flags, and kills it, so that a log follows the snapshot.
func recordPlain(t *testing.T, r release, binary, dir string) {
	o := server.Options{Binary: binary, Dir: filepath.Join(dir, plainDir), Args: []string{"--snapshot-count=50"}}
	if r.atLeast("1.3.0") {
		//lint:ignore SA1019 The fixtures have the kind of key that users of these releases made.
		key, err := age.GenerateX25519Identity()
		must.Succeed(t, err, os.WriteFile(filepath.Join(dir, bucketKey), fmt.Appendln(nil, key), 0o600))
		o.Args = append(o.Args, "--backup-key", filepath.Join(dir, bucketKey),
			"--backup-url", "file://"+filepath.Join(dir, bucketDir)+"?every=1s")
	}
	if r.atLeast("1.4.0") {
		o.Args = append(o.Args, "--site=fra")
	}
	s := server.Start(t, o)
	prepare(t, r, s)
	write(t, r, s, "in the snapshot", 60)
	awaitSnapshot(t, s.Dir)
	must.Succeed(t, s.Stop())

	o.Args = append(o.Args, "--snapshot-count=10000")
	s = server.Start(t, o)
	if r.atLeast("1.3.0") {
		awaitUpload(t, s)
	}
	last := write(t, r, s, "in the log", 10)
	content.Settle(t, s.Endpoint)
	if r.atLeast("1.0.0") {
		must.Run(t, binary, "backup", "--endpoints", s.Endpoint, filepath.Join(dir, backupFile))
	}
	if r.atLeast("1.3.0") {
		awaitUpload(t, s)
	}
	if r.atLeast("1.14.0") {
		server.RealEtcdctl(t, "3", "--endpoints", s.Endpoint, "snapshot", "save", filepath.Join(dir, etcdctlFile))
	}
	showAll(t, r, s, last).save(t, dir)
	s.Kill()
}

// prepare gives both APIs a root and a restricted user, and shares a directory. The passwords stay off.
func prepare(t *testing.T, r release, s *server.Server) {
	for _, request := range [][2]string{
		{"users/root", `{"user":"root","password":"secret"}`},
		{"roles/app", `{"role":"app","permissions":{"kv":{"read":["/app/*"],"write":["/app/k1"]}}}`},
		{"users/app", `{"user":"app","password":"other","roles":["app"]}`},
	} {
		server.Send(t, http.MethodPut, s.Endpoint+"/v2/auth/"+request[0], request[1], "Content-Type", "application/json")
	}
	if !r.atLeast("1.0.0") {
		return
	}
	c := content.Connect(t, s.Endpoint)
	must.Return(t)(c.UserAdd(t.Context(), "root", "secret"))
	must.Return(t)(c.RoleAdd(t.Context(), "root"))
	must.Return(t)(c.UserGrantRole(t.Context(), "root", "root"))
	server.Send(t, http.MethodPut, s.Endpoint+"/v2/shares/shared", "")
}

// write makes n plain writes and one write of each other kind, and returns the last v2 index.
func write(t *testing.T, r release, s *server.Server, value string, n int) uint64 {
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
	if r.atLeast("1.0.0") {
		content.FillV3(t, s.Endpoint, rand.New(rand.NewPCG(uint64(n), 0)), n)
		do(http.MethodPut, fmt.Sprint("/shared/by-v2-", n), "value", value)
		must.Return(t)(content.Connect(t, s.Endpoint).Put(t.Context(), fmt.Sprint("/shared/by-v3-", n), value))
	}
	if r.atLeast("1.2.0") {
		server.Send(t, http.MethodPost, s.Endpoint+"/v2/txn", strings.ReplaceAll(
			`{"ops":[{"method":"PUT","key":"/txn/a","value":"V"},{"method":"DELETE","key":"/app/k3"}]}`, "V", value))
	}
	return server.Put(t, s.Endpoint, "/last", value).Index
}

func awaitUpload(t *testing.T, s *server.Server) {
	now := float64(time.Now().UnixMicro()) / 1e6
	server.Until(t, "an upload", func() bool {
		return server.Metric(t, s.Endpoint, "pando_offsite_last_success_timestamp_seconds") > now
	})
}

// show asks a release for the data that all members have.
func show(t *testing.T, r release, s *server.Server, last uint64) shown {
	all := shown{V2: content.Read(t, s.Endpoint, last), Time: time.Now(),
		Routes: map[string]any{}, Local: map[string]any{}, Recent: map[string]any{}}
	routes := []string{"/v2/auth/users", "/v2/auth/roles"}
	if r.atLeast("1.0.0") {
		all.V3 = new(content.ReadV3(t, s.Endpoint, 2))
		routes = append(routes, "/v2/shares")
	}
	for _, path := range routes {
		all.Routes[path] = responseOf(t, s, path)
	}
	return all
}

// showAll also asks for what only this member has stored.
func showAll(t *testing.T, r release, s *server.Server, last uint64) shown {
	all := show(t, r, s, last)
	if r.atLeast("1.1.0") {
		const history = "/v2/history?key=/app&recursive=true"
		all.Local[history] = responseOf(t, s, history)
		past := fmt.Sprint("/v2/past/keys/app?index=", last-12)
		all.Recent[past] = map[string]any{"node": responseOf(t, s, past).(map[string]any)["node"]}
	}
	if r.atLeast("1.7.0") {
		// The oldest entry is from the first run, whose clean stop has stored it.
		const warnings = "/v2/top?recent=1h"
		first := responseOf(t, s, warnings).(map[string]any)["recent"].([]any)[0].(map[string]any)
		entry := map[string]any{"message": first["message"], "first": first["first"]}
		all.Recent[warnings] = map[string]any{"recent": []any{entry}}
	}
	return all
}

func recordManaged(t *testing.T, r release, binary, dir string) {
	m := managed.Launch(t, server.Options{Binary: binary, Dir: filepath.Join(dir, managedDir),
		Name: "m1", Bootstrap: []string{"--init"}})
	m.Await(t)
	m.Pando(t, "set", "/k", "behind the CA")
	if r.atLeast("1.13.0") {
		issue := m.Command(t, "cert", "app", "--allow", "/app/", "--ttl", "3600d", "--out", filepath.Join(dir, holderDir))
		issue.Path = binary
		must.Succeed(t, issue.Run())
	}
	must.Succeed(t, m.Stop())
}
