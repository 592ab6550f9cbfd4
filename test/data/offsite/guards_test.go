//go:build long

package offsite

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"pando/test/harness/bucket"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

func TestNoEmptyCluster(t *testing.T) {
	t.Parallel()
	b, c := bucket.Start(t), three(t)
	first, second, late := c.Members()[0], c.Members()[1], c.Members()[2]
	b.Put("notes/readme", []byte("foreign"))
	first.Launch(b.Flags("--restore=latest")...)
	first.Process().Exits(t, 1, "no backup to restore")
	b.Fail(down)
	first.Launch(b.Flags()...)
	second.Launch(b.Flags()...)
	first.Process().AwaitLog(t, "waiting for the bucket")
	b.Fail(nil)
	server.AwaitReady(t, processes(first, second)...)
	first.MustPut("/k", "first")
	awaitUpload(t, processes(first, second)...)

	b.Fail(down) // a late member needs no bucket
	late.Start(b.Flags()...)
	b.Fail(nil)
	awaitUpload(t, processes(first, second, late)...)

	second.Kill()
	late.Kill()
	before := failures(t, first.Process())
	poll(t, "a failure without a quorum", func() bool { return failures(t, first.Process()) > before })
	refused := server.Launch(t, server.Options{Args: b.Flags()})
	refused.Exits(t, 1, "--restore latest")

	// No second cluster begins while one member answers.
	s := server.Launch(t, server.Options{Dir: refused.Dir, Args: b.Flags("--restore=latest")})
	s.AwaitLog(t, "nothing is restored", first.PeerURL)
	first.Kill()
	server.AwaitReady(t, s)
	expectValue(t, s, "first")
}

func TestTwoClustersOnOnePrefix(t *testing.T) {
	t.Parallel()
	b := bucket.Start(t)
	one := single(t, b, "--backup-every=1s", "--backup-keep=0")
	first := b.Objects("base")[0]
	two := server.Start(t, server.Options{})
	two.Kill()
	two = server.Start(t, server.Options{Dir: two.Dir, Args: b.Flags("--backup-every=1s", "--backup-keep=3")})
	one.AwaitLog(t, "another cluster writes")
	two.AwaitLog(t, "another cluster writes")
	server.Until(t, "several chains", func() bool { return strings.Count(two.Log(), "began a chain") > 5 })
	awaitUpload(t, one)
	one.Kill()
	two.Kill()
	server.Launch(t, server.Options{Args: b.Flags("--restore=latest")}).Exits(t, 1, "alternate")
	b.URL = strings.Replace(b.URL, "?", path.Dir(first)+"?", 1)
	if got := inspect(t, b); len(got.Timelines) != 1 {
		t.Errorf("one chain: %+v", got)
	}
}

func TestEachMistakeHasItsMessage(t *testing.T) {
	t.Parallel()
	b := bucket.Start(t)
	single(t, b).Kill()
	for message, o := range map[string]server.Options{
		"credentials":    {Env: []string{"AWS_SECRET_ACCESS_KEY=wrong"}},
		"does not exist": {Args: []string{"--backup-url", strings.Replace(b.URL, "backups", "absent", 1)}},
		"wrong key":      {Args: []string{"--backup-key", bucket.NewKey(t)}},
	} {
		o.Args = append(b.Flags("--restore=latest"), o.Args...)
		server.Launch(t, o).Exits(t, 1, message)
	}
	for message, flags := range map[string][]string{
		"unknown scheme":      {"--backup-url=gs://b/p"},
		"unknown parameter":   {"--backup-url=" + b.URL + "&evry=1s"},
		"contain credentials": {"--backup-url=" + strings.Replace(b.URL, "//", "//id:"+bucket.Secret+"@", 1)},
		"needs --backup-key":  {"--backup-key="},
		"needs --backup-url":  {"--backup-url=", "--restore=latest"},
		"--backup-every 0":    {"--backup-every=0"},
		"in the future":       {"--restore=2999-01-01"},
		"with a date":         {"--restore=21:30"},
		"takes a directory":   {"--backup-dir=s3://b/p"},
	} {
		s := server.Launch(t, server.Options{Args: b.Flags(flags...)})
		s.Exits(t, 1, message)
		_, missing := os.Stat(s.Dir)
		if missing == nil || strings.Count(s.Log(), "\n") != 1 || strings.Contains(s.Log(), bucket.Secret) {
			t.Errorf("%v made the directory, or said too much: %s", flags, s.Log())
		}
	}
}

func TestCredentials(t *testing.T) {
	t.Parallel()
	b := bucket.Start(t)
	var asked atomic.Int64
	cloud := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		asked.Add(1)
		fmt.Fprintf(w, `{"AccessKeyId":%q,"SecretAccessKey":%q,"Expiration":"2200-01-01T00:00:00Z"}`, bucket.ID, bucket.Secret)
	}))
	defer cloud.Close()
	file := filepath.Join(t.TempDir(), "credentials")
	s := single(t, b)
	s.Kill()
	o := server.Options{Dir: s.Dir, Args: b.Flags(), Env: []string{
		"AWS_ACCESS_KEY_ID=", "AWS_SHARED_CREDENTIALS_FILE=" + file,
		"AWS_CONTAINER_CREDENTIALS_FULL_URI=" + cloud.URL, "AWS_EC2_METADATA_SERVICE_ENDPOINT=" + cloud.URL,
	}}
	s = server.Start(t, o)
	s.AwaitLog(t, "no credentials")
	text := "[default]\naws_access_key_id = " + bucket.ID + "\naws_secret_access_key = " + bucket.Secret
	must.Succeed(t, os.WriteFile(file, []byte(text), 0o600))
	awaitUpload(t, s)
	s.Kill()
	if asked.Load() > 0 {
		t.Error("the cloud was asked without auth=role")
	}
	must.Succeed(t, os.Remove(file))
	o.Args = b.Flags("--backup-url=" + b.URL + "&auth=role")
	awaitUpload(t, server.Start(t, o))
}

func TestLeaderNoticesAnotherKey(t *testing.T) {
	t.Parallel()
	const warning = "cannot read the previous leader's backups"
	b := bucket.Start(t)
	s := single(t, b)
	s.Kill()
	rotated := bucket.NewKey(t)
	must.Succeed(t, os.WriteFile(rotated, append(must.Read(t, rotated), must.Read(t, b.Key)...), 0o600))
	s = server.Start(t, server.Options{Dir: s.Dir, Args: b.Flags("--backup-key", rotated, "--backup-every=1s")})
	server.Until(t, "a second chain", func() bool { return strings.Count(s.Log(), "began a chain") > 1 })
	s.Kill()
	if strings.Contains(s.Log(), warning) {
		t.Error("a rotation causes the warning")
	}
	server.Start(t, server.Options{Dir: s.Dir, Args: b.Flags()}).AwaitLog(t, warning, "wrong key")
}
