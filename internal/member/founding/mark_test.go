package founding

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	"go.uber.org/zap"

	"pando/internal/host/datadir"
	"pando/internal/host/fsys"
	"pando/internal/network/peer"
	"pando/raft"
	"pando/store"
)

func newMark(t *testing.T) (*Mark, func() string) {
	dir := t.TempDir()
	if err := os.Mkdir(datadir.InMember(dir), 0o700); err != nil {
		t.Fatal(err)
	}
	return Load(fsys.OS, dir, zap.NewNop()), func() string { return Load(fsys.OS, dir, zap.NewNop()).String() }
}

func TestTheFirstMarkOfItsOwnTermStays(t *testing.T) {
	m, reload := newMark(t)
	m.Applied(3, entryPath(2), "FORWARDED")
	m.Applied(3, entryPath(3), "no\nheader")
	m.Applied(3, entryPath(3), "FIRST")
	m.Applied(4, entryPath(4), "SECOND")
	if got := reload(); got != "FIRST" {
		t.Errorf("the mark is %q", got)
	}
	if err := m.Reset(false); err != nil || reload() != "" {
		t.Errorf("after Reset the mark is %q: %v", reload(), err)
	}
}

func TestADirectoryIsBlankUntilItHasCaughtUp(t *testing.T) {
	dir := t.TempDir()
	reload := func() *Mark { return Load(fsys.OS, dir, zap.NewNop()) }
	if reload().Blank() {
		t.Error("a directory without the file, as etcd leaves it, is blank")
	}
	if err := reload().Reset(false); err != nil {
		t.Fatal(err)
	}
	reload().take("MARK")
	if m := reload(); !m.Blank() || m.String() != "MARK" {
		t.Errorf("halfway, the file has %q", m.file.Text())
	}
	reload().SetBlank(false)
	if text := reload().file.Text(); text != encode("MARK") {
		t.Errorf("after the catch-up the file has %q, which earlier releases do not read", text)
	}
}

func TestADamagedMarkIsNone(t *testing.T) {
	m, reload := newMark(t)
	for i := range len(encode("MARK")) {
		text := []byte(encode("MARK"))
		text[i] ^= 1
		if err := os.WriteFile(m.file.Path, text, 0o600); err != nil || reload() != "" {
			t.Errorf("%q gives the mark %q: %v", text, reload(), err)
		}
	}
}

func TestAMissingMarkProvesNoOtherCluster(t *testing.T) {
	for name, c := range map[string]struct {
		own, onDisk string
		markedPeer  uint64
		want        bool
	}{
		"the same mark":                  {"A", "A", 0, true},
		"a disk from etcd":               {"A", "", 0, true},
		"about to get the leader's mark": {"", "A", 2, true},
		"another mark":                   {"B", "A", 2, false},
		"a new cluster":                  {"", "A", 0, false},
	} {
		var a Abstention
		a.Mark, _ = newMark(t)
		if c.markedPeer != 0 {
			a.MetMarked(c.markedPeer)
		}
		a.Mark.take(c.own)
		if got := a.MayBelongTo(c.onDisk); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestOnlyTheMemberItselfAnswers(t *testing.T) {
	for name, c := range map[string]struct {
		who      peer.Identity
		answered bool
		mark     string
	}{
		"without a mark":  {peer.Identity{Cluster: 9, Member: 2}, true, ""},
		"with a mark":     {peer.Identity{Cluster: 9, Member: 2, Mark: "A"}, true, "A"},
		"another member":  {peer.Identity{Cluster: 9, Member: 3, Mark: "A"}, false, ""},
		"another cluster": {peer.Identity{Cluster: 8, Member: 2, Mark: "A"}, false, ""},
	} {
		port := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(c.who) }))
		t.Cleanup(port.Close)
		m, _ := newMark(t)
		members := []store.Member{{ID: 2, Pando: store.LevelChecked, PeerURLs: []string{port.URL}}}
		if got := m.ask(t.Context(), peer.Client{HTTP: port.Client()}, raft.Status{ClusterID: 9}, members); got != c.answered || m.String() != c.mark {
			t.Errorf("%s: answered is %t, and the mark %q", name, got, m)
		}
	}
}
