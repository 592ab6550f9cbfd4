package status

import (
	"testing"
	"time"

	"pando/internal/backup/past"
	"pando/internal/host/fsys"
	"pando/internal/monitoring/audit"
	"pando/internal/security/traffic"
	"pando/test/harness/inprocess"
)

// TestRoutesOfRelease11 pins what the features that report to other members send. The tests of
// packages membership, enroll and server have the other routes.
func TestRoutesOfRelease11(t *testing.T) {
	m := inprocess.Serving(t)
	r := reporterOf(t, m)
	inprocess.Must(t, r.Checker.Start(m, m.Peers))
	audit.NewCluster(m, r.Guard, m.Peers, nil, traffic.NewTable())
	past.New(m, past.Options{FS: fsys.OS, SnapDir: m.Config.SnapDir, WALDir: m.Config.WALDir, Now: time.Now, Peers: m.Peers, Logger: m.Log})
	longAgo, _ := time.Unix(1, 0).MarshalBinary()
	for _, c := range []struct {
		path, question string
		status         int
	}{
		{"/pando/digest/1", "x", 400},
		{"/pando/digest/1", "0", 410},
		{"/pando/digest/1", "1000", 425},
		{"/pando/audit/1", "x", 400},
		{"/pando/audit/1", `{"from":2,"ticket":"unknown"}`, 403},
		{"/pando/audit/1", `{"from":2,"ticket":"unknown","top":true}`, 403},
		{"/pando/past", `"1970-01-01T00:00:01Z"`, 400},
		{"/pando/past", string(longAgo), 404},
	} {
		if status, text := m.Peers.Route(c.path)(t.Context(), []byte(c.question)); status != c.status || len(text) > 0 {
			t.Errorf("%s %q: got %d %q, want %d", c.path, c.question, status, text, c.status)
		}
	}
}
