package config

import (
	"fmt"
	"strings"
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

func TestSlipsInOffsiteSettings(t *testing.T) {
	cfg := must(t, nil, "--backup-url=s3://b/p&every=2s", "--backup-every=60", "--restore=Latest")
	if cfg.Offsite.Restore != "latest" {
		t.Errorf("--restore is %q", cfg.Offsite.Restore)
	}
	for _, warning := range []string{"Parameters begin with ?", "counts as milliseconds"} {
		if !strings.Contains(fmt.Sprint(cfg.Notes), warning) {
			t.Errorf("%q is not among %v", warning, cfg.Notes)
		}
	}
	cfg = must(t, nil, "--backup-url=s3://b/p?every=2s&keep=7d", "--backup-every=60m")
	if notes := fmt.Sprint(cfg.Notes); strings.Contains(notes, "--backup") {
		t.Errorf("correct settings cause %s", notes)
	}
	_, err := parse([]string{"--backup-url=s3://b/p", "--restore=2026-12-25 21:30 XYZ"}, nil)
	if err == nil || !strings.Contains(err.Error(), "time zone") {
		t.Errorf("an unknown zone: %v", err)
	}
}
