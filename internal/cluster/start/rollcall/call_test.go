package rollcall

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"pando/config"
	"pando/raft"
	"pando/test/harness/inprocess"
)

// voting is the member self, in a cluster with these voters.
type voting struct {
	Member
	voters []uint64
}

func (v voting) Voters() []uint64 { return v.voters }
func (voting) Status() raft.Status {
	return raft.Status{ClusterID: self.Cluster, MemberID: self.Member}
}

func TestFirstRollCallIsShortIfWritesWaitForIt(t *testing.T) {
	silent := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	client := inprocess.Hosts{"m2.invalid:2380": silent}.Client()
	selfManaged, err := config.Parse([]string{"--init", "--data-dir", t.TempDir()})
	inprocess.Must(t, err)
	for name, c := range map[string]struct {
		cfg    *config.Config
		voters []uint64
		want   time.Duration
	}{
		"a sole voter with etcd's flags": {&config.Config{}, []uint64{1}, greetTimeout},
		"one of two voters":              {&config.Config{}, []uint64{1, 2}, 2 * greetTimeout},
		"a self-managed sole voter":      {selfManaged, []uint64{1}, 2 * greetTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := &Monitor{cfg: c.cfg, member: voting{voters: c.voters}, client: client}
			began := time.Now()
			m.greet(t.Context(), &call{}, inprocess.URLs(2))
			if waited := time.Since(began); waited != c.want {
				t.Errorf("%s has waited %v for a silent peer, want %v", name, waited, c.want)
			}
		})
	}
}
