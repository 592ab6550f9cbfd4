//go:build long

package scenario

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/cluster/history"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// slowStart outlasts the time for which a restarted member waits for a leader.
const slowStart = 9 * et / 2

// slowStarts are the sufferings in which a member runs for long before it has caught up.
var slowStarts = []suffering{
	{"returns over a narrow link", victim.returnSlowly},
	{"joins over a narrow link", victim.joinSlowly},
	{"starts first on an emptied disk", victim.startEmptyAndAlone},
}

// TestSlowStarts plays each slow start by itself, and then demands a response by every route.
func TestSlowStarts(t *testing.T) {
	t.Parallel()
	random := seeds.Rand(t)
	c := startFaulty(t, 3, rigFlags...)
	for n, i := range random.Perm(len(slowStarts)) {
		t.Log(slowStarts[i].name)
		newRig(t, c, n, c.Members()).playOne(slowStarts[i], random)
	}
	c.SameTree()
}

func (r *rig) playOne(s suffering, random *rand.Rand) {
	defer r.end()
	defer r.addProxy()()
	v := r.anyVictim(random)
	s.do(v)
	r.c.Await("an answer by every route", cluster.Patience, func() error {
		if silent := v.Observed().Silent(); silent != nil {
			return fmt.Errorf("%v has given none by %q", v.Member, silent)
		}
		return nil
	})
	r.acknowledge(20)
	r.judge()
}

func (v victim) returnSlowly() {
	v.Kill()
	v.startOverNarrowLink()
}

func (v victim) joinSlowly() {
	v.leave()
	v.c.AddAgain(v.Member, v.other)
	v.startOverNarrowLink()
}

// startOverNarrowLink starts a member that has to fetch megabytes before it learns that v2's passwords
// were turned on.
func (v victim) startOverNarrowLink() {
	const rate, piece = 512 << 10, 256 << 10
	backlog := "value=" + strings.Repeat("x", piece)
	for range 2 * int(slowStart.Seconds()) * rate / piece {
		v.insist(http.MethodPut, "/v2/keys/backlog", backlog)
	}
	v.insist(http.MethodPut, "/v2/auth/roles/guest", `{"role":"guest"}`, http.StatusConflict)
	v.insist(http.MethodPut, "/v2/auth/users/root", `{"user":"root","password":"`+rootPassword+`"}`)
	v.insist(http.MethodPut, "/v2/auth/enable", "", http.StatusConflict)
	v.r.Protect(history.V2, rootPassword)
	v.c.Narrow(v.Member, rate)
	v.Launch()
	timing.Hold(et + v.away/2)
	v.c.Isolate(v.Member) // the link fails during the catch-up
	timing.Hold(slowStart + et)
	v.c.Heal()
	v.c.AwaitReady(v.Member)
	v.r.Unprotect(history.V2)
	v.insist(http.MethodDelete, "/v2/auth/enable", "", http.StatusConflict)
	awaitStatus(v.r.t, v.c, "", http.MethodGet, "/v2/keys/backlog", http.StatusOK)
}

const rootPassword = "secret"

// insist repeats a request as root at the other member. A status in done says that an earlier attempt
// has done the work.
func (v victim) insist(method, target, body string, done ...int) {
	contentType := "application/json"
	if strings.HasPrefix(target, "/v2/keys") {
		contentType = "application/x-www-form-urlencoded"
	}
	v.c.Await(method+" "+target, cluster.Patience, func() error {
		status, text, err := server.Fetch(http.DefaultClient, method, v.other.Endpoint+target, body,
			"Authorization", server.BasicAuth("root:"+rootPassword), "Content-Type", contentType)
		if err == nil && status > http.StatusCreated && !slices.Contains(done, status) {
			return fmt.Errorf("%d %.200s", status, text)
		}
		return err
	})
}

// startEmptyAndAlone follows a power cut of all members, after which one has lost its disk and is the
// first to start. It is replaced when the others are back.
func (v victim) startEmptyAndAlone() {
	others := v.c.Without(v.Member)
	for _, m := range others { // they have to be a quorum, and one may just have been replaced
		awaitVote(v.c, m)
	}
	v.c.AwaitReady(others...) // a quorum read, after which each knows of the other's vote
	v.c.KillAll()
	v.Wipe()
	v.Launch("--initial-cluster-state", "new")
	timing.Hold(slowStart + v.away/2)
	v.Kill()
	startTogether(v.c, others...)
	v.c.Remove(v.Member, v.other)
	v.Wipe()
	v.c.AddAgain(v.Member, v.other)
	v.Start()
}
