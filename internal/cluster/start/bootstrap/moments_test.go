package bootstrap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/cluster/integrity/repair"
	"pando/internal/cluster/start/enroll"
	"pando/internal/host/datadir"
	"pando/internal/host/fsys"
	"pando/internal/member/verdict"
	"pando/internal/network/peer"
	"pando/raft"
	"pando/raft/recovery"
	"pando/test/harness/need"
)

var (
	withInit          = &config.Config{Enrollment: config.Enrollment{Init: true}}
	withToken         = &config.Config{Enrollment: config.Enrollment{Join: "token"}}
	existing, noFlags = &config.Config{JoinExisting: true}, &config.Config{}
	begun, admitted   = enroll.Traces{HasCA: true, Begun: true}, enroll.Traces{Admitted: true}
)

// expect wants an error with the text, or none for "".
func expect(t *testing.T, name string, err error, text string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(err), cmp.Or(text, "<nil>")) {
		t.Errorf("%s: got %v, want %q", name, err, text)
	}
}

func TestEnrollment(t *testing.T) {
	restored := enroll.Traces{Restored: true}
	for name, c := range map[string]struct {
		directory
		want enrollment
		says string
	}{
		"data":                  {directory{cfg: withToken, hasData: true, Traces: begun}, resume, ""},
		"--join on plain data":  {directory{cfg: withToken, hasData: true}, resume, "To join"},
		"--init on plain data":  {directory{cfg: withInit, hasData: true}, resume, "flags are refused"},
		"restored data":         {directory{cfg: withInit, hasData: true, Traces: restored}, resume, ""},
		"a backup":              {directory{cfg: withInit, hasBackup: true, Traces: begun}, found, ""},
		"a backup and a token":  {directory{cfg: withToken, hasBackup: true}, found, "--init"},
		"a backup and existing": {directory{cfg: existing, hasBackup: true}, found, "restore.snap"},
		"half a restore":        {directory{cfg: withInit, halfRestored: true}, found, "not finished"},
		"--init":                {directory{cfg: withInit}, found, ""},
		"--init, emptied":       {directory{cfg: withInit, Traces: begun}, found, "data is gone"},
		"--init, admitted":      {directory{cfg: withInit, Traces: admitted}, found, "begun to join"},
		"admitted":              {directory{cfg: noFlags, Traces: admitted}, join, ""},
		"--join, emptied":       {directory{cfg: withToken, Traces: begun}, join, ""},
		"before a repair":       {directory{cfg: withInit, Traces: begun, repairable: true}, resume, ""},
		"during a repair":       {directory{cfg: withToken, setAside: true, successor: true}, resume, ""},
	} {
		got, err := c.enrollment()
		expect(t, name, err, c.says)
		if got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestLogWithoutEntries(t *testing.T) {
	const lost = "log is missing"
	joiner := enroll.Traces{Begun: true, Admitted: true}
	for name, c := range map[string]struct {
		directory
		says string
	}{
		"--repair":                {directory{cfg: noFlags, repairable: true}, repair.ErrEmpty.Error()},
		"the files of a repair":   {directory{cfg: noFlags, setAside: true}, "member.damaged"},
		"a successor":             {directory{cfg: withToken, Traces: begun, successor: true}, ""},
		"a joiner, no log":        {directory{cfg: withToken, Traces: joiner}, lost},
		"a joiner, an empty log":  {directory{cfg: withToken, Traces: joiner, logFiles: true}, ""},
		"a joiner, a snapshot":    {directory{cfg: withToken, Traces: joiner, logFiles: true, snapFiles: true}, ""},
		"the first, no log":       {directory{cfg: withInit, Traces: begun}, lost},
		"the first, an empty log": {directory{cfg: withInit, Traces: begun, logFiles: true}, ""},
		"the first, a snapshot":   {directory{cfg: withInit, Traces: begun, logFiles: true, snapFiles: true}, lost},
	} {
		expect(t, name, cmp.Or(c.checkEmpty(), c.checkLostLog()), c.says)
	}
}

func TestEarlierLife(t *testing.T) {
	urls := []string{"url"}
	for name, c := range map[string]struct {
		listed peer.Member
		ran    uint64
		added  bool
	}{
		"expected":          {peer.Member{ID: 1, PeerURLs: urls}, 0, false},
		"it has run":        {peer.Member{ID: 1, ClientURLs: urls}, 1, false},
		"it ran as another": {peer.Member{ID: 7, PeerURLs: urls, ClientURLs: urls}, 7, false},
		"added again":       {peer.Member{ID: 7, PeerURLs: urls}, 0, true},
	} {
		replies := []peer.Reply{{Members: []peer.Member{c.listed}}}
		ran, added := earlierLife(recovery.Bootstrap{MemberID: 1}, urls, replies)
		if ran != c.ran || added != c.added {
			t.Errorf("%s: got %d and %t", name, ran, added)
		}
	}
}

func TestListing(t *testing.T) {
	for says, self := range map[string]peer.Member{"": {ID: 1}, "Add this": {}, "has run": {ID: 1, Name: "a"}} {
		expect(t, self.String(), listing{self: self, differs: errors.New("unequal")}.check(""), says)
	}
}

func TestOnlyCopyIsNotRepaired(t *testing.T) {
	cfg := &config.Config{DataDir: t.TempDir(), Repair: true}
	cfg.WALDir = datadir.InMember(cfg.DataDir, datadir.WAL)
	cfg.InitialCluster = []config.Member{{Name: "other", PeerURLs: []string{"url"}}}
	expect(t, "mkdir", os.MkdirAll(cfg.WALDir, 0o700), "")
	s, err := Prepare(t.Context(), "", enroll.Setup{Config: cfg, Disk: fsys.OS, Logger: zap.NewNop()})
	expect(t, "Prepare", err, "")
	for kind, says := range map[verdict.Kind]string{verdict.Outvoted: "", verdict.Keeper: "only copy"} {
		v := verdict.Verdict{Member: 1, Findings: map[uint64]verdict.Finding{1: {Kind: kind}}}
		expect(t, "Save", v.Save(cfg.DataDir), "")
		_, err := s.Applicant(datadir.ErrDamaged)
		expect(t, string(kind), err, says)
	}
}

func TestStateFilesStayOffALaterDisk(t *testing.T) {
	need.Test(t, need.Linux())
	cfg := &config.Config{DataDir: t.TempDir()}
	expect(t, "mkdir", os.Mkdir(datadir.InMember(cfg.DataDir), 0o700), "")
	s, err := Prepare(t.Context(), "", enroll.Setup{Config: cfg, Disk: fsys.OS, Logger: zap.NewNop()})
	expect(t, "Prepare", err, "")
	file := s.Journal.StateFile(datadir.Founding)
	expect(t, "before", file.Write("real"), "")
	late := filepath.Join(t.TempDir(), "late")
	s.dirs = append(s.dirs, datadir.Hold(late))
	defer s.Close()
	expect(t, "another file system", os.Symlink("/proc", late), "")
	s.Mark.Applied(2, "/0/founding/2", "EMPTY")
	expect(t, "Reset", s.Mark.Reset(false), "mounted")
	expect(t, "Write", file.Write("other"), "mounted")
	if got := file.Text(); got != "real" {
		t.Errorf("the file has %q", got)
	}
}

func TestRefusedRepairKeepsWhatWasFound(t *testing.T) {
	cfg := &config.Config{DataDir: t.TempDir(), Repair: true}
	expect(t, "mkdir", os.Mkdir(datadir.InMember(cfg.DataDir), 0o700), "")
	setup := enroll.Setup{Config: cfg, Disk: fsys.OS, Logger: zap.NewNop()}
	s, err := Prepare(t.Context(), "", setup)
	expect(t, "Prepare", err, "")

	expect(t, "RecordCause", s.Journal.RecordCause(repair.Quarantine), "")
	_, err = s.Applicant(raft.ErrRemoved)
	if !errors.Is(err, repair.ErrQuarantined) || errors.Is(err, raft.ErrRemoved) {
		t.Errorf("a removal for a repair passes for a final one: %v", err)
	}

	_, err = s.Applicant(raft.ErrLogTooShort)
	expect(t, "a rollback", err, "no other member")
	_, err = Prepare(t.Context(), "", setup)
	expect(t, "the next start", err, raft.ErrLogTooShort.Error())
}

func TestStopIsNoConsentToANewCluster(t *testing.T) {
	cfg, err := config.Parse([]string{"--data-dir", t.TempDir()})
	expect(t, "Parse", err, "")
	ctx, stop := context.WithCancel(t.Context())
	s, err := Prepare(ctx, "", enroll.Setup{Config: cfg, Disk: fsys.OS, Logger: zap.NewNop()})
	expect(t, "Prepare", err, "")
	stop()
	_, err = s.Hooks(Network{}, nil).Bootstrap()
	expect(t, "Bootstrap", err, context.Canceled.Error())
}
