package offsite

import (
	"os"
	"testing"
	"time"

	"pando/test/harness/must"
)

// A listing lacks the newest chain while the leader names its own, twice in one term.
func TestChainThatAListingHasHiddenIsOutranked(t *testing.T) {
	r := newRig(t)
	must.Succeed(t, r.begin())
	for _, number := range []uint64{7, 20} {
		hidden := chainName(number, time.Now().Add(-time.Hour), r.mark)
		must.Succeed(t, os.Mkdir(r.path(hidden), 0o700))
		r.upload()
		if len(r.leader.chainDue) == 0 {
			t.Fatalf("want a new chain above %s, but none is due", hidden)
		}
		must.Succeed(t, r.begin())
		r.upload()
		if got := parseChain(r.leader.begun).number; got != number+1 || len(r.leader.chainDue) > 0 {
			t.Fatalf("want chain %d and no further one, got chain %d", number+1, got)
		}
		r.expectAll()
	}
	if conflicts := r.leader.Status().Failures[stepConflict]; conflicts > 0 {
		t.Errorf("want no blame for another cluster, got %d conflicts", conflicts)
	}
}
