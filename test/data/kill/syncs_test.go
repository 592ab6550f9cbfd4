package kill

import (
	"encoding/base64"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// A kill keeps the page cache, so it cannot show a missing sync. This test follows the system calls
// of the real binary instead, including those of bbolt, which no imitated disk sees.
func TestSystemCallsMakeWritesDurable(t *testing.T) {
	need.Test(t, need.Program("strace"))
	dir, err := filepath.EvalSymlinks(t.TempDir())
	must.Succeed(t, err)
	// With -D the server keeps its process ID. With -z a call is printed when it has succeeded.
	server.WriteProgram(t, dir+"/traced", fmt.Sprintf(`#!/bin/sh
exec strace -D -f -y -z -qq -s 2000 -o '%s/trace' -e 'trace=/^(p?write|send|f(data)?sync|rename)' '%s' "$@"`,
		dir, server.Build(t)))
	s := server.Start(t, server.Options{Binary: dir + "/traced", Dir: dir + "/data", Args: []string{
		"--snapshot-count=5", "--backup-dir", dir + "/backups", "--request-timeout=1m",
	}})
	writes := writeInEveryWay(t, s.Endpoint)
	server.Send(t, "POST", s.Endpoint+"/v3/maintenance/defragment", "{}")
	server.Until(t, "a snapshot and a backup", func() bool {
		snapshots, _ := filepath.Glob(dir + "/data/member/snap/*.snap")
		backups, _ := filepath.Glob(dir + "/backups/*.snap")
		return len(snapshots) > 0 && len(backups) > 0
	})
	must.Succeed(t, s.Stop())

	cache := pageCache{t: t, unsynced: map[string][]string{}}
	for line := range strings.Lines(string(must.Read(t, dir+"/trace"))) {
		cache.follow(line)
	}
	delete(cache.unsynced, dir+"/data/member/warnings") // never synced, so that a slow disk delays no stop
	for _, path := range slices.Sorted(maps.Keys(cache.unsynced)) {
		_, err := os.Stat(path)
		if err == nil && strings.HasPrefix(path, dir) {
			t.Errorf("the server has stopped without a sync of %s", path)
		}
	}
	if cache.acknowledged != writes || cache.renames == 0 {
		t.Errorf("the trace shows %d of %d responses, and %d renames", cache.acknowledged, writes, cache.renames)
	}
}

// marker matches the keys that the test writes. Those of v3 are in base64 in a response.
var marker = regexp.MustCompile(`marker\d{3}|bWFya2Vy\w{4}`)

// writeInEveryWay returns the number of its writes. Each response names the key that was written.
func writeInEveryWay(t *testing.T, endpoint string) int {
	requests := slices.Repeat([][3]string{
		{"PUT", "/v2/keys/KEY", ""},
		{"PUT", "/v2/raw/KEY", "1"},
		{"POST", "/v2/txn", `{"ops":[{"method":"PUT","key":"/KEY"}]}`},
		{"POST", "/v3/kv/txn", `{"success":[{"request_put":{"key":"BASE64"}},{"request_range":{"key":"BASE64"}}]}`},
	}, 3)
	for i, r := range requests {
		key := fmt.Sprintf("marker%03d", i)
		fill := strings.NewReplacer("KEY", key, "BASE64", base64.StdEncoding.EncodeToString([]byte(key))).Replace
		server.Send(t, r[0], endpoint+fill(r[1]), fill(r[2]))
	}
	return len(requests)
}

// pageCache knows what a power cut would lose at each line of a trace.
type pageCache struct {
	t        *testing.T
	unsynced map[string][]string // changed files and directories, with the markers that they got
	logged   []string            // markers that are durable in the log

	acknowledged, renames int
}

var (
	renameCall = regexp.MustCompile(`^\d+ +rename\w*\(.*?"(.*?)".*?"(.*?)"`)
	fileCall   = regexp.MustCompile(`^\d+ +(\w+)\(\d+<([^>]*)>[,) ]`) // but no file that is "(deleted)"
)

func (c *pageCache) follow(line string) {
	if names := renameCall.FindStringSubmatch(line); names != nil {
		c.rename(names[1], names[2])
		return
	}
	call := fileCall.FindStringSubmatch(line)
	if call == nil {
		return
	}
	switch name, path := call[1], call[2]; {
	case name == "fsync", name == "fdatasync":
		if filepath.Ext(path) == ".wal" {
			c.logged = append(c.logged, c.unsynced[path]...)
		}
		delete(c.unsynced, path)
	case filepath.IsAbs(path):
		c.unsynced[path] = append(c.unsynced[path], marker.FindAllString(line, -1)...)
	case strings.HasPrefix(path, "socket:") && marker.MatchString(line):
		c.acknowledge(marker.FindString(line))
	}
}

func (c *pageCache) rename(from, to string) {
	c.renames++
	if _, changed := c.unsynced[from]; changed {
		c.t.Errorf("%s got its name before its content was synced", to)
	}
	delete(c.unsynced, to)
	c.unsynced[filepath.Dir(to)] = nil
}

func (c *pageCache) acknowledge(key string) {
	c.acknowledged++
	if decoded, err := base64.StdEncoding.DecodeString(key); err == nil {
		key = string(decoded)
	}
	if !slices.Contains(c.logged, key) {
		c.t.Errorf("the write of %s was acknowledged before the log was synced", key)
	}
}
