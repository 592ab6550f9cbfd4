package config

import (
	"testing"
	"time"
)

func TestBackups(t *testing.T) {
	for _, c := range []struct {
		args []string
		want Backups
	}{
		{nil, Backups{}},
		{[]string{"--backup-keep=3"}, Backups{}},
		{[]string{"--backup-dir=/b/"}, Backups{"/b", time.Hour, 24}},
		{[]string{"--backup-dir=/b", "--backup-every=1d", "--backup-keep=0"}, Backups{"/b", 24 * time.Hour, 0}},
		{[]string{"--init"}, Backups{"/d/backups", time.Hour, 24}},
		{[]string{"--init", "--backup-every=0"}, Backups{}},
	} {
		if got := must(t, nil, append(c.args, "--data-dir=/d")...).Backups; got != c.want {
			t.Errorf("%q: %+v, want %+v", c.args, got, c.want)
		}
	}
	for _, dir := range []string{"/d", "/d/member/snap", "/w"} {
		if _, err := parse([]string{"--data-dir=/d", "--wal-dir=/w", "--backup-dir=" + dir}, nil); err == nil {
			t.Errorf("backups may go to %s", dir)
		}
	}
}
