package history

import (
	"encoding/json"
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/metadata"

	"pando/client"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// wantRefusals checks all refusals so far. A member records one before it answers.
func (u user) wantRefusals(want string) {
	u.t.Helper()
	all, _ := u.history("")
	refusals := all[:0]
	for _, r := range all {
		if r.Action == "refused" {
			refusals = append(refusals, r)
		}
	}
	if got := summary(refusals); got != want {
		u.t.Errorf("\n got %s\nwant %s", got, want)
	}
}

func TestRefusalsTakeNoPlaceOfChanges(t *testing.T) {
	t.Parallel()
	s, u := start(t, "")
	must.Return(t)(u.v3().Put(t.Context(), "/only-v3", ""))
	root := u.as("root:r")
	u.do(2, `PUT /v2/auth/users/root {"user":"root","password":"r"}`, "PUT /v2/auth/enable")
	root.do(2, "DELETE /v2/auth/roles/guest")
	for range 3 {
		root.do(2, "PUT /v2/keys/k")
		u.do(4, slices.Repeat([]string{"GET /v2/keys/k"}, 50)...)
	}
	last := func(query string) (records []client.Record, omitted int) {
		var response struct {
			Records []client.Record
			Omitted int
		}
		_, body, err := server.Fetch(http.DefaultClient, "GET", s.Endpoint+"/v2/history?key=/k&"+query, "", "Authorization", server.BasicAuth(root.login))
		must.Succeed(t, errors.Join(err, json.Unmarshal([]byte(body), &response)))
		return response.Records, response.Omitted
	}
	if changes, omitted := last("refused=false&last=2"); summary(changes) != "v2 set /k root; v2 set /k root" || omitted != 1 {
		t.Errorf("the last two changes are %q, and %d are omitted", summary(changes), omitted)
	}
	refusals, _ := last("refused=true&last=1000")
	var count uint64
	for _, r := range refusals {
		count += max(r.Count, 1)
	}
	if both, _ := last("last=1000"); count != 150 || len(both) != len(refusals)+3 {
		t.Errorf("%d of %d records count %d refusals", len(refusals), len(both), count)
	}
	root.do(4, "GET /v2/history?refused=perhaps")

	table, _ := root.pando("history", "/k")
	if !regexp.MustCompile(`^TIME.*\n(.* set +/k\n){3}.* refused GET +/k \(100 times\)\n.* refused repeated +\(50 times\)\n$`).MatchString(table) {
		t.Errorf("the table is\n%s", table)
	}
	u.do(4, "GET /v2/keys/only-v3")
	if _, hint := root.pando("history", "/only-v3"); !strings.Contains(hint, "add --v3") {
		t.Errorf("refusals hide the hint: %q", hint)
	}
}

// The v3 login of v2's root answers a wrong password as if v3 had no passwords. The mark of the
// client's own probes hides nothing.
func TestAGuessThroughTheOtherAPIIsRecorded(t *testing.T) {
	need.Long(t)
	t.Parallel()
	_, u := start(t, "")
	c := u.v3()
	u.do(2, `PUT /v2/auth/users/root {"user":"root","password":"r"}`, "PUT /v2/auth/enable")
	marked := metadata.AppendToOutgoingContext(t.Context(), "pando-probe", "true")
	guess := &pb.AuthenticateRequest{Name: "root", Password: "guess"}
	if _, err := pb.NewAuthClient(c.ActiveConnection()).Authenticate(marked, guess); err == nil {
		t.Error("root has logged in")
	}
	u.as("root:r").wantRefusals("v3 refused root")
}
