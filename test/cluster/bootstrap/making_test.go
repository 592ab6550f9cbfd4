//go:build long

package bootstrap

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// difference is a way in which Pando departs from etcd 3.4 on purpose.
type difference struct {
	where  string // matches "STEP: QUESTION"
	text   string // matches the text that is ignored on both sides
	manual string // occurs in docs/reference/compatibility.md
}

var differences = []difference{
	{`(founders|started)$`, ` `, "with a space**, as etcd did up to 3.2"},
	{`member/list`, `^\.header\.revision.*`, "The header has a `revision`"},
	{`added: .*member.list`, ` isLearner:true|peer-d, , \w+`, "v3 lists it as a learner"},
	{`endpoint status`, `, N, , N, N, N%, N|, N, N, N, , , false$|, N, N(, N, $)?`, "field 9 instead of 5"},
}

// TestClusterInTheMaking takes Pando and etcd through the same steps, and compares what scripts read.
func TestClusterInTheMaking(t *testing.T) {
	t.Parallel()
	need.Test(t, need.Program("etcd"), need.Program("etcdctl"))
	manual := string(must.Read(t, "../../../docs/reference/compatibility.md"))
	for _, d := range differences {
		if !strings.Contains(manual, d.manual) {
			t.Errorf("compatibility.md does not say %q", d.manual)
		}
	}
	etcd, pando := newSetup(t, "etcd"), newSetup(t, "")

	// etcd 3.4 does not respond without a quorum. Pando names the founders, as etcd 2.3 does.
	etcd.start("a").AwaitLog(t, "starting a new election")
	silent(t, etcd.client("a"))
	pando.start("a")
	for _, name := range []string{"a", "b", "c"} {
		server.AwaitAnswer(t, pando.client("a")+"/v2/members", http.StatusOK, `"name":"`+name+`"`)
	}
	server.AwaitAnswer(t, pando.client("a")+"/health", http.StatusServiceUnavailable, `"false"`)

	for _, step := range []struct {
		name string
		take func(*setup) (printed string)
	}{
		{"two founders", func(s *setup) string { return s.join("b") }},
		{"three founders", func(s *setup) string { return s.join("c") }},
		{"added", func(s *setup) string { return s.change("add", "d", s.peer("d")) }},
		{"started", func(s *setup) string { return s.join("d") }},
		{"removed", func(s *setup) string { return s.change("remove", s.ids["d"]) }},
	} {
		if err := compare(step.name, step.take(etcd), step.take(pando)); err != nil {
			t.Error(err)
		}
		for _, question := range questions {
			where := step.name + ": " + question
			server.Eventually(t, where, func() error { return compare(where, etcd.ask(question), pando.ask(question)) })
		}
	}
	if missing := without(etcd.metricsOfV2(), pando.metricsOfV2()); len(missing) > 0 {
		t.Errorf("Pando lacks the metrics %v", missing)
	}
}

// questions are requests, or else commands of etcdctl after the value of ETCDCTL_API.
var questions = []string{
	"GET a /v2/members", "GET b /v2/members", "GET b /v2/members/leader", "GET a /v2/machines",
	"POST a /v3/cluster/member/list", "GET a /health", "GET b /health",
	"GET a /v2/stats/self", "GET b /v2/stats/self", "GET a /v2/stats/leader", "GET b /v2/stats/leader", "GET a /v2/stats/store",
	"2 member list", "2 cluster-health", "3 member list",
	"unset endpoint health --cluster", "unset endpoint status", "unset alarm list",
}

// compare ignores the order of lines, which follows the members' IDs.
func compare(where, etcd, pando string) error {
	for _, d := range differences {
		if regexp.MustCompile(d.where).MatchString(where) {
			text := regexp.MustCompile("(?m)" + d.text)
			etcd, pando = text.ReplaceAllString(etcd, ""), text.ReplaceAllString(pando, "")
		}
	}
	theirs, ours := strings.Split(etcd, "\n"), strings.Split(pando, "\n")
	missing, extra := without(theirs, ours), without(ours, theirs)
	if len(missing)+len(extra) > 0 {
		return fmt.Errorf("%s: only etcd has %q, and only Pando has %q", where, missing, extra)
	}
	return nil
}

func without(all, some []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(s string) bool { return s == "" || slices.Contains(some, s) })
}
