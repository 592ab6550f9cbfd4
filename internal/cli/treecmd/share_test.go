package treecmd_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

func TestShareShowsItsChangeBesideALaggingMember(t *testing.T) {
	s := server.Start(t, server.Options{})
	clusterID, err := clitest.ClientOf(t, s).ClusterID(t.Context())
	must.Succeed(t, err)
	for _, step := range []struct {
		line, listed string
		shared       bool
	}{{"share /a/b", "", true}, {"share --end /a/b", `"/a/b"`, false}} {
		balancer := clitest.Intercepting(t, s, func(w http.ResponseWriter, r *http.Request) bool {
			if r.Method != http.MethodGet || r.URL.Path != "/v2/shares" {
				return false
			}
			w.Header().Set("X-Etcd-Cluster-ID", clusterID)
			fmt.Fprintf(w, `{"shares":[%s]}`, step.listed)
			return true
		})
		out, stderr, err := clitest.Try(t, balancer, "--no-sync "+step.line)
		if err != nil || (strings.Count(out, "/a/b") == 1) != step.shared {
			t.Errorf("%s: %v, want /a/b shared: %t\n%s%s", step.line, err, step.shared, out, stderr)
		}
	}
}
