package formats

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pando/test/harness/fixtures"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

func TestEveryFormatOpensWhole(t *testing.T) {
	for _, archive := range fixtures.EveryPando(t) {
		t.Run(archive, func(t *testing.T) {
			t.Parallel()
			opensWhole(t, fixtures.Unpack(t, archive))
		})
	}
}

// opensWhole opens each part of an unpacked archive. An early release has fewer parts.
func opensWhole(t *testing.T, dir string) {
	want := loadShown(t, dir)
	if len(want.Recent) > 0 {
		t.Run("recent", func(t *testing.T) { remembersTheLastHour(t, filepath.Join(dir, plainDir), want) })
	}
	for part, check := range map[string]func(*testing.T, string, shown){
		plainDir: startsOnDirectory, managedDir: keepsItsCA, backupFile: restoresFile, bucketDir: restoresBucket,
		guardedDir: staysGuarded, lateDir: rebuildsItsHistory, etcdctlFile: restoresFile,
		quietDir: knowsItsQuietKeys, endedDir: replaysItsEnds,
	} {
		path := filepath.Join(dir, part)
		if _, err := os.Stat(path); err == nil {
			t.Run(part, func(t *testing.T) { check(t, path, want) })
		}
	}
}

func startsOnDirectory(t *testing.T, dir string, want shown) {
	s := server.Start(t, server.Options{Dir: dir})
	got := content.Read(t, s.Endpoint, want.V2.Last)
	if !slices.Equal(got.Events, want.V2.Events) {
		t.Errorf("the v2 events are\n%v\nwant\n%v", got.Events, want.V2.Events)
	}
	expectResponses(t, s, want.Local)
	expectData(t, s, want, got)
	turnPasswordsOn(t, s, want.V3 != nil)
}

// remembersTheLastHour starts on a copy of the directory, with the clock of the recording.
func remembersTheLastHour(t *testing.T, dir string, want shown) {
	need.Long(t)
	o := server.Options{Binary: server.BuildFaults(t), Dir: t.TempDir()}
	must.Succeed(t, os.CopyFS(o.Dir, os.DirFS(dir)))
	o.Env = []string{server.NewFaultSocket().Env(server.Faults{Clock: time.Until(want.Time)})}
	expectResponses(t, server.Start(t, o), want.Recent)
}

func restoresFile(t *testing.T, file string, want shown) {
	need.Long(t)
	s := restore(t, file, "--bump-index=0")
	expectData(t, s, want, content.Read(t, s.Endpoint, 0))
	turnPasswordsOn(t, s, true)
}

func restoresBucket(t *testing.T, bucket string, want shown) {
	need.Long(t)
	s := restore(t, "file://"+bucket, "--backup-key", filepath.Join(bucket, "..", bucketKey))
	// This restore always raises the revision, and compacts the old revisions.
	got := content.ReadV3(t, s.Endpoint, math.MaxInt64)
	if !slices.Equal(got.Keys, want.V3.Keys) || !slices.Equal(got.Leases, want.V3.Leases) {
		t.Errorf("the v3 data is\n%v\nwant the keys and leases of\n%v", got, want.V3)
	}
	want.V3 = nil
	expectData(t, s, want, content.Read(t, s.Endpoint, 0))
	turnPasswordsOn(t, s, true)
}

func restore(t *testing.T, args ...string) *server.Server {
	dir := t.TempDir()
	server.Pando(t, append([]string{"restore", "--data-dir", dir}, args...)...)
	return server.Start(t, server.Options{Dir: dir})
}

// expectData compares everything that a backup holds too.
func expectData(t *testing.T, s *server.Server, want shown, got content.State) {
	if !slices.Equal(got.Nodes, want.V2.Nodes) {
		t.Errorf("the v2 keys are\n%s\nwant\n%s", strings.Join(got.Nodes, "\n"), strings.Join(want.V2.Nodes, "\n"))
	}
	expectResponses(t, s, want.Routes)
	if want.V3 != nil {
		if difference := want.V3.Differs(content.ReadV3(t, s.Endpoint, 2)); difference != "" {
			t.Errorf("the v3 data differs: %s", difference)
		}
	}
}

// turnPasswordsOn also checks that root's stored passwords work.
func turnPasswordsOn(t *testing.T, s *server.Server, hasV3 bool) {
	if hasV3 {
		must.Return(t)(content.Connect(t, s.Endpoint).AuthEnable(t.Context()))
		server.Send(t, http.MethodPost, s.Endpoint+"/v3/auth/authenticate", `{"name":"root","password":"secret"}`)
	}
	server.Send(t, http.MethodPut, s.Endpoint+"/v2/auth/enable", "", "Authorization", server.BasicAuth(login))
	responseOf(t, s, "/v2/auth/users/root") // Only root's stored password opens this route.
}

func expectResponses(t *testing.T, s *server.Server, want map[string]any) {
	for path, recorded := range want {
		if part := missing(recorded, responseOf(t, s, path)); part != "" {
			t.Errorf("the response to %s lacks %s", path, part)
		}
	}
}

func keepsItsCA(t *testing.T, dir string, _ shown) {
	need.Long(t)
	file := filepath.Join(dir, "pki", "ca.crt")
	ca := must.Read(t, file)
	m := managed.Launch(t, server.Options{Dir: dir, Name: "m1", Bootstrap: []string{"--init"}})
	m.Await(t)
	if got := m.Pando(t, "get", "/k"); got != "behind the CA\n" {
		t.Errorf("root reads %q, want the recorded value", got)
	}
	if !bytes.Equal(must.Read(t, file), ca) {
		t.Error("the start has replaced the CA")
	}
	holder := filepath.Join(dir, "..", holderDir)
	if _, err := os.Stat(holder); err == nil {
		keepsItsHolder(t, m, holder)
	}
}

// keepsItsHolder checks that a recorded certificate still has its rights in both APIs, and no others.
func keepsItsHolder(t *testing.T, m *managed.Member, dir string) {
	holder := managed.HTTP(t, managed.TLS(t, dir, "app"))
	for key, allowed := range map[string]bool{"/app/k": true, "/k": false} {
		_, inV2 := server.FetchOK(holder, http.MethodPut, m.Endpoint+"/v2/keys"+key+"?value=1", "")
		put := fmt.Sprintf(`{"key":%q}`, base64.StdEncoding.EncodeToString([]byte(key)))
		_, inV3 := server.FetchOK(holder, http.MethodPost, m.Endpoint+"/v3/kv/put", put)
		if (inV2 == nil) != allowed || (inV3 == nil) != allowed {
			t.Errorf("the holder writes %s: %v in v2, and %v in v3; want allowed: %t", key, inV2, inV3, allowed)
		}
	}
}
