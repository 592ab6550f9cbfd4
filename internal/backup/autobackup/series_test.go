package autobackup

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestNewestFollowsARenamedMember(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	write := func(member, id string) string {
		now = now.Add(time.Hour)
		name, err := series{dir, id}.nextName(member, now)
		if err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	write("a", "aaaaaaaaaaaa")
	renamed, foreign := write("x", "aaaaaaaaaaaa"), write("a-b", "bbbbbbbbbbbb")
	if own, other := Newest(dir, "a"); own != renamed || other != foreign {
		t.Errorf("the newest are %s and %s", own, other)
	}
}
