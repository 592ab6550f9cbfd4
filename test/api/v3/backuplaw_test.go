//go:build long

package v3

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pando/test/harness/bucket"
	"pando/test/harness/must"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
)

// The ways to take a backup.
const (
	byCommand  = "pando backup"
	bySchedule = "a scheduled file"
	byBucket   = "a bucket"
	bySnapshot = "etcdctl snapshot save"
)

// Where the v2 API is served while a snapshot is taken. By default it shares gRPC's port.
const (
	v2Off        = "--enable-v2=false"
	v2OnLoopback = "--listen-client-http-urls=SCHEME127.0.0.1:2479"
	v2OnOwnPort  = "--listen-client-http-urls=SCHEME0.0.0.0:2479"
)

// backupCase is a cluster, and a way to back it up and restore it.
type backupCase struct {
	v2, v3     apiContent
	tls        bool // clients need a certificate
	share, ttl bool

	way     string
	remote  bool   // the job runs on another machine
	v2Flag  string // "", v2Off, v2OnLoopback or v2OnOwnPort
	etcdctl bool   // a file is restored by `etcdctl snapshot restore`
}

// apiContent is what one API has. Passwords need users.
type apiContent struct {
	keys             int
	users, passwords bool
}

func (c backupCase) passwords() bool { return c.v2.passwords || c.v3.passwords }

// hidesV2 reports whether the job may have no access to the v2 keys, and gets a snapshot all the same.
func (c backupCase) hidesV2() bool {
	return c.remote && !c.passwords() && c.v2Flag != ""
}

func drawBackupCase(r *rand.Rand) backupCase {
	oneIn := func(n int) bool { return r.IntN(n) == 0 }
	content := func() apiContent {
		passwords := oneIn(3)
		return apiContent{keys: r.IntN(2) * (1 + r.IntN(6)), users: passwords || oneIn(4), passwords: passwords}
	}
	c := backupCase{v2: content(), v3: content(), tls: oneIn(2), share: oneIn(3), ttl: oneIn(2), remote: oneIn(2), etcdctl: oneIn(3)}
	c.way = []string{byCommand, bySchedule, byBucket, bySnapshot, bySnapshot, bySnapshot}[r.IntN(6)]
	if c.way == bySnapshot {
		c.v2Flag = []string{"", "", v2Off, v2OnLoopback, v2OnOwnPort}[r.IntN(5)]
	}
	return c
}

// knownBackupCases run with every seed, so that each way and each past fault is covered.
func knownBackupCases() map[string]backupCase {
	keys, locked := apiContent{keys: 3}, apiContent{users: true, passwords: true}
	return map[string]backupCase{
		"a job with a certificate":  {v2: keys, v3: keys, tls: true, way: bySnapshot, remote: true},
		"a leftover v2 key":         {v2: keys, v3: keys, way: bySnapshot, remote: true, v2Flag: v2Off},
		"v2 on a port of its own":   {v2: keys, way: bySnapshot, remote: true, v2Flag: v2OnOwnPort},
		"a leftover v2 user":        {v2: apiContent{users: true}, v3: keys, way: bySnapshot},
		"no lock is held":           {v2: locked, way: bySnapshot},
		"passwords in both APIs":    {v2: locked, v3: locked, way: bySnapshot, etcdctl: true},
		"a snapshot of a share":     {v2: keys, v3: keys, share: true, ttl: true, way: bySnapshot, etcdctl: true},
		"a command from outside":    {v2: keys, v3: keys, ttl: true, way: byCommand, remote: true},
		"a schedule with passwords": {v2: keys, v3: locked, share: true, way: bySchedule},
		"a bucket with passwords":   {v2: locked, v3: keys, ttl: true, way: byBucket},
	}
}

// TestBackupLaw holds for every cluster, and every way to back it up:
//
//   - If etcd would have given the job a snapshot, and v2 has no passwords, the job succeeds.
//   - Every served key and every user returns, and nobody has more access than before.
//   - Each sentence and count that the commands print is true.
func TestBackupLaw(t *testing.T) {
	t.Parallel()
	drawn, err := strconv.Atoi(cmp.Or(os.Getenv("PANDO_TEST_BACKUPS"), "3"))
	must.Succeed(t, err)
	cases, random := knownBackupCases(), seeds.Rand(t)
	for n := range drawn {
		cases[fmt.Sprint(n)] = drawBackupCase(random)
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			t.Logf("%+v", c)
			s := newBackupSite(t, c)
			s.fill()
			want, access := s.holdings(), s.access()
			source := s.backUp(want)
			if c.hidesV2() {
				if bytes.Contains(must.Read(t, source[0]), []byte(onlyInV2)) {
					t.Error("the file has a v2 key that its job cannot read")
				}
				if len(want.v2Keys) > 0 && c.v2Flag != v2Off {
					s.process.AwaitLog(t, "sending a snapshot without the v2 keys")
				}
				want.v2Keys, want.v2Users, want.shares = nil, nil, nil
			}
			s.checkCounts(source, want)
			said := s.restore(source)
			s.checkRestored(said, want, access)
		})
	}
}

// backUp returns the arguments that name the backup.
func (s *backupSite) backUp(want holdings) (source []string) {
	t, dir := s.t, s.t.TempDir()
	switch s.way {
	case bySchedule:
		s.restart("--backup-dir", dir, "--backup-every=1s")
		server.Until(t, "a scheduled file", func() bool {
			source, _ = filepath.Glob(dir + "/*.snap") // the pattern is valid
			return source != nil
		})
		return source[:1]
	case byBucket:
		url, key := "file://"+dir+"/cluster?every=1s", bucket.NewKey(t)
		s.restart("--backup-url", url, "--backup-key", key)
		server.Until(t, "an upload", func() bool {
			page, err := server.FetchOK(server.HTTPClient(s.clientTLS), "GET", s.local+"/metrics", "", "Authorization", server.BasicAuth("root:pw"))
			at, _ := server.ParseMetric(page, "pando_offsite_last_success_timestamp_seconds")
			return err == nil && at > 0
		})
		return []string{url, "--backup-key", key}
	}
	if s.v2Flag != "" {
		s.restart(strings.Replace(s.v2Flag, "SCHEME", server.Scheme(s.tls), 1))
	}
	file := dir + "/backup"
	said := s.runJobs(file)
	if line := fmt.Sprintf(" keys=%d bytes=%d", len(want.v2Keys), len(must.Read(t, file))); s.way == byCommand && !strings.Contains(said, line) {
		t.Errorf("the job says %q; want %q", said, line)
	}
	return []string{file}
}

// runJobs tries jobs with ever more rights. The first that is entitled has to succeed, and no other.
func (s *backupSite) runJobs(file string) (said string) {
	t, endpoint := s.t, s.local
	if s.remote {
		endpoint = s.outside
	}
	try := func(user string, entitled bool) {
		t.Helper()
		out, err := s.job(endpoint, user, file).CombinedOutput()
		_, missing := os.Stat(file)
		if (err == nil) != entitled || (missing == nil) != entitled {
			t.Fatalf("the job of %q: %v; want a file: %t\n%s", user, err, entitled, out)
		}
		said = string(out)
	}
	switch {
	case s.passwords():
		try("", false)
		try("ann", false)
		try("root", true)
	case s.way == byCommand && s.remote:
		try("", false)
		endpoint = s.local
		try("", true)
	default:
		try("", true)
	}
	return said
}

// checkCounts compares the figures of `pando inspect` and `etcdctl snapshot status` with the cluster.
func (s *backupSite) checkCounts(source []string, want holdings) {
	t := s.t
	type v3Counts struct {
		Keys, Leases, Users int
		Auth                bool
	}
	var found struct {
		Keys int
		V3   v3Counts
	}
	out := server.Pando(t, slices.Concat([]string{"inspect", "-o", "json"}, source)...)
	must.Succeed(t, json.Unmarshal([]byte(out), &found))
	if found.Keys != len(want.v2Keys) || found.V3 != (v3Counts{len(want.v3Keys), want.leases, len(want.v3Users), s.v3.passwords}) {
		t.Errorf("inspect says %s of %+v", out, want)
	}
	if s.way != bySnapshot {
		return
	}
	var status struct{ Revision, TotalKey, TotalSize int }
	out = must.Output(t, server.Etcdctl(t, "snapshot", "status", "-w", "json", source[0]))
	must.Succeed(t, json.Unmarshal([]byte(out), &status))
	const behindDatabase = 512 + 32 // the index note and the hash, which the size of a file without v2 data leaves out
	size, keys := len(must.Read(t, source[0])), len(want.v2Keys)+len(want.v3Keys)
	if status.TotalKey < keys || (status.TotalSize != size && status.TotalSize != size-behindDatabase) {
		t.Errorf("snapshot status says %s of %d keys in %d bytes", out, keys, size)
	}
}

// restore replaces the member, and returns what the command has printed.
func (s *backupSite) restore(source []string) (said string) {
	s.process.Kill()
	s.dir = s.t.TempDir() + "/restored"
	if s.etcdctl && s.way != byBucket {
		said = must.Output(s.t, server.Etcdctl(s.t, "snapshot", "restore", source[0], "--data-dir", s.dir))
	} else {
		said = server.Pando(s.t, slices.Concat([]string{"restore", "--data-dir", s.dir}, source)...)
	}
	s.start()
	return said
}

var jumpSentence = regexp.MustCompile(`jumped ahead by (\d+)`)

// checkRestored compares the new member with the old one, and with what the restore has said.
func (s *backupSite) checkRestored(said string, want holdings, access map[string]bool) {
	t, got := s.t, s.holdings()
	t.Logf("the restore says:\n%s", said)
	if got.String() != want.String() {
		t.Fatalf("restored\n%s\ninstead of\n%s", got, want)
	}
	if strings.Contains(said, "the v2 API is off") {
		maps.DeleteFunc(access, func(request string, _ bool) bool { return strings.Contains(request, "v2") })
	}
	if after := s.access(); !maps.Equal(after, access) {
		t.Errorf("these requests are admitted:\n%q\ninstead of\n%q", slices.Sorted(maps.Keys(after)), slices.Sorted(maps.Keys(access)))
	}
	if strings.Contains(said, "it has no v2 keys") && len(got.v2Keys)+len(got.v2Users)+len(got.shares) > 0 {
		t.Error("the restore denies the v2 data that it has restored")
	}
	if hasUsers := len(got.v2Users)+len(got.v3Users) > 0; strings.Contains(said, "an old password") != hasUsers {
		t.Errorf("want a warning of old passwords: %t", hasUsers)
	}
	var jump int64
	if match := jumpSentence.FindStringSubmatch(said); match != nil {
		jump, _ = strconv.ParseInt(match[1], 10, 64) // it has only digits
	}
	savedIndex := want.index
	if s.way == bySnapshot && len(want.v2Keys) == 0 { // such a file may lack the index
		savedIndex = 0
	}
	switch usesV3 := len(want.v3Keys) > 0; {
	case s.way == byBucket: // it names no jump, and makes its own
		if got.index <= want.index || (usesV3 && got.revision <= want.revision) {
			t.Errorf("index %d and revision %d follow %d and %d", got.index, got.revision, want.index, want.revision)
		}
	case s.way == bySnapshot && usesV3 && (jump > 0) != (len(want.v2Keys) > 0 || !s.etcdctl):
		t.Errorf("a snapshot with %d v2 keys makes a jump of %d", len(want.v2Keys), jump)
	case jump > 0 && got.index < savedIndex+jump, usesV3 && got.revision != want.revision+jump:
		t.Errorf("after a jump of %d, index %d and revision %d follow %d and %d", jump, got.index, got.revision, want.index, want.revision)
	}
}
