//go:build long

package offsite

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/bucket"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// tokens are the numbers that locks of the two APIs would use as fencing tokens.
type tokens struct {
	index    uint64
	revision int64
}

func nextTokens(t *testing.T, s *server.Server) tokens {
	t.Helper()
	put, err := content.Connect(t, s.Endpoint).Put(server.Context(t), "lock", "")
	must.Succeed(t, err)
	return tokens{server.Put(t, s.Endpoint, "/lock", "").Index, put.Header.Revision}
}

// expectHigher starts a server, and removes its data directory again.
func (seen tokens) expectHigher(t *testing.T, o server.Options) {
	t.Helper()
	s := server.Start(t, o)
	if next := nextTokens(t, s); next.index <= seen.index || next.revision <= seen.revision {
		t.Errorf("%+v follows %+v", next, seen)
	}
	s.Kill()
	must.Succeed(t, os.RemoveAll(s.Dir))
}

func setAside(t *testing.T, s *server.Server) {
	t.Helper()
	s.Kill()
	must.Succeed(t, os.Rename(s.Dir, s.Dir+".old"))
}

// restoreAsAdvised expects a refusal that names some flags, and then restores with those flags.
func restoreAsAdvised(t *testing.T, advice string, args ...string) {
	t.Helper()
	args = append([]string{"restore"}, args...)
	out, status := server.TryPando(t, args...)
	if status == 0 || !strings.Contains(out, "with "+advice+", on every member") {
		t.Fatalf("want the advice %s, got status %d: %s", advice, status, out)
	}
	server.Pando(t, slices.Concat(args, strings.Fields(advice))...)
}

func backUp(t *testing.T, s *server.Server) (file string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "backup")
	server.Pando(t, "--endpoints", s.Endpoint, "backup", file)
	return file
}

// A bucket raises the index by less than a file does, but the revision by more.
func TestFileDoesNotGoBackBehindARestoreFromTheBucket(t *testing.T) {
	t.Parallel()
	b, dir := bucket.Start(t), filepath.Join(t.TempDir(), "data")
	s := single(t, b)
	withoutV3 := backUp(t, s)
	nextTokens(t, s)
	before := backUp(t, s)
	awaitUpload(t, s)
	s.Kill()
	server.Pando(t, "restore", b.URL, "--backup-key", b.Key, "--data-dir", dir)
	s = server.Start(t, server.Options{Dir: dir})
	seen, after := nextTokens(t, s), backUp(t, s)
	setAside(t, s)

	const advice = "--bump-index 200000000 --bump-revision 1100000000 --mark-compacted"
	member := []string{"--initial-advertise-peer-urls", "http://" + server.FreeAddr(t)}
	for _, args := range [][]string{{withoutV3}, {before}, append(member, before)} {
		restoreAsAdvised(t, advice, append(args, "--data-dir", dir)...)
		seen.expectHigher(t, server.Options{Dir: dir})
	}
	server.Pando(t, "restore", after, "--data-dir", dir)
	seen.expectHigher(t, server.Options{Dir: dir})
}

// The bucket knows an earlier restore only if the restored cluster has uploaded to it.
func TestBucketDoesNotGoBackBehindARestoreThatItLacks(t *testing.T) {
	for name, c := range map[string]struct {
		fromFile, uploads bool
		advice            string
	}{
		"file":             {true, false, "--bump-index 200000000"},
		"bucket":           {false, false, "--bump-index 200000000 --bump-revision 1100000000 --mark-compacted"},
		"file, uploaded":   {true, true, ""},
		"bucket, uploaded": {false, true, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, dir := bucket.Start(t), filepath.Join(t.TempDir(), "data")
			fromBucket := []string{b.URL, "--backup-key", b.Key, "--data-dir", dir}
			s, first := single(t, b), fromBucket
			nextTokens(t, s)
			if c.fromFile {
				first = []string{backUp(t, s), "--data-dir", dir}
			}
			awaitUpload(t, s)
			s.Kill()
			server.Pando(t, append([]string{"restore"}, first...)...)
			o := server.Options{Dir: dir}
			if c.uploads {
				o.Args = b.Flags()
			}
			s = server.Start(t, o)
			if c.uploads {
				awaitUpload(t, s)
			}
			seen := nextTokens(t, s)
			setAside(t, s)

			withFlag := server.Options{Dir: dir, Args: b.Flags("--restore=latest")}
			if c.uploads {
				seen.expectHigher(t, withFlag)
				return
			}
			server.Launch(t, withFlag).Exits(t, 1, c.advice)
			restoreAsAdvised(t, c.advice, fromBucket...)
			seen.expectHigher(t, server.Options{Dir: dir})
		})
	}
}
