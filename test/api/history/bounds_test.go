package history

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestTheFilesKeepToAuditSize(t *testing.T) {
	need.Long(t)
	t.Parallel()
	const size, writes = 128 << 10, 150 // whose records are five times as large
	s, u := start(t, "", fmt.Sprint("--audit-size=", size))
	c, long := u.v3(), strings.Repeat("k", 2000)
	for i := range writes {
		u.do(2, fmt.Sprint("PUT /v2/keys/", i, long))
		must.Return(t)(c.Put(t.Context(), fmt.Sprint(i, long), ""))
	}
	records, gaps := u.history("")
	if n := len(records); n == 0 || records[n-1].Key != fmt.Sprint(writes-1, long) {
		t.Errorf("the newest of %d records is missing; gaps %q", n, gaps)
	}
	must.Succeed(t, s.Stop())
	names, _ := filepath.Glob(filepath.Join(s.Dir, "member", "audit", "*"))
	var bytes int64
	for _, name := range names {
		info, err := os.Stat(name)
		must.Succeed(t, err)
		bytes += info.Size()
	}
	if bytes == 0 || bytes > size {
		t.Errorf("%d files have %d bytes, and may have %d", len(names), bytes, size)
	}
}

// Nobody ever opens the pipe, so its queue fills up however fast the machine is.
func TestDroppedLinesAreCounted(t *testing.T) {
	t.Parallel()
	pipe := filepath.Join(t.TempDir(), "pipe")
	must.Succeed(t, syscall.Mkfifo(pipe, 0o600))
	s, u := start(t, "", "--audit-log", pipe)
	ctx, c := t.Context(), u.v3()
	must.Return(t)(c.UserAdd(ctx, "root", "r"))
	must.Return(t)(c.UserGrantRole(ctx, "root", "root"))
	must.Return(t)(c.AuthEnable(ctx))
	for range 300 { // twice what may wait
		if _, err := c.Delete(ctx, strings.Repeat("k", 2000)); err == nil {
			t.Fatal("a deletion without a login was not refused")
		}
	}
	metrics := server.Do(t, s.Endpoint, "GET", "/metrics").Body
	if !regexp.MustCompile(`pando_audit_dropped_records_total{destination="audit-log"} [1-9]`).MatchString(string(metrics)) {
		t.Errorf("no line counts as dropped:\n%s", metrics)
	}
}
