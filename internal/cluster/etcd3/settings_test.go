package etcd3

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"testing"

	"pando/config"
	"pando/store"
	"pando/test/harness/fixtures"
	"pando/test/harness/inprocess"
	"pando/test/harness/must"
)

// startInImage requires that a start with the image's defaults is refused with a text, or is not
// refused if the text is empty.
func startInImage(t *testing.T, refusal string, args ...string) {
	t.Helper()
	t.Setenv("PANDO_DEFAULT_LISTEN_CLIENT_URLS", "http://0.0.0.0:2379")
	t.Setenv("PANDO_DEFAULT_ADVERTISE_CLIENT_URLS", "http://localhost:2379")
	cfg, err := config.Parse(args)
	must.Succeed(t, err)
	if len(args) == 0 {
		cfg.DataDir = t.TempDir() // in place of this machine's /data
	}
	if err := CheckSettings(cfg); !strings.Contains(fmt.Sprint(err), cmp.Or(refusal, "<nil>")) {
		t.Errorf("%v: %v, want %q", args, err, refusal)
	}
}

func TestImageDoesNotStartEmptyBesideEtcdsData(t *testing.T) {
	t.Setenv("PANDO_DEFAULT_DATA_DIR", "/data")
	t.Chdir(t.TempDir())
	must.Succeed(t, os.MkdirAll("default.etcd/member/wal", 0o700))
	startInImage(t, "would start empty")
}

func TestImageDoesNotOpenWhatEtcdKeptOnLocalhost(t *testing.T) {
	startInImage(t, "", "--data-dir", t.TempDir())
	for _, dir := range []string{
		fixtures.Unpack(t, "etcd-3.3.15-both.tar.gz") + "/data",
		fixtures.Variants(t, fixtures.Unpack(t, "etcd-2.3.8-datadir.tar.gz"))[0].Dir,
	} {
		startInImage(t, "ETCD_LISTEN_CLIENT_URLS=http://localhost:2379 to keep", "--data-dir", dir)
		startInImage(t, "", "--data-dir", dir, "--listen-client-urls", "http://0.0.0.0:2379")
		must.Succeed(t, os.Mkdir(dir+"/member.before-pando", 0o700))
		startInImage(t, "", "--data-dir", dir)
	}
}

// Pando 1.0.0 left no file of its own, and its log has the format of etcd 2.3.
func TestOnlyTheRecordTellsPandosLogFromEtcd2s(t *testing.T) {
	for level, want := range map[int]bool{store.LevelEtcd: true, store.LevelV3: false} {
		m := inprocess.Serving(t)
		m.Publish(inprocess.First, level)
		must.Succeed(t, m.Close())
		if got := writtenByEtcd(m.Config); got != want {
			t.Errorf("level %d: written by etcd: %t", level, got)
		}
	}
}
