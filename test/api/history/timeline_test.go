//go:build long

package history

import (
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

// restrict turns on v2's passwords, with root:r, and with app:a, who may use only /app.
func (u user) restrict() (root, app user) {
	root = u.as("root:r")
	root.do(2, `PUT /v2/auth/users/root {"user":"root","password":"r"}`,
		`PUT /v2/auth/roles/app {"role":"app","permissions":{"kv":{"read":["/app*"],"write":["/app*"]}}}`,
		`PUT /v2/auth/users/app {"user":"app","password":"a","roles":["app"]}`,
		"PUT /v2/auth/enable", "DELETE /v2/auth/roles/guest", "PUT /v2/keys/app/a value=1")
	return root, u.as("app:a")
}

func TestOnlyExpectedRefusalsLeaveNoWarning(t *testing.T) {
	t.Parallel()
	guest := user{t: t, endpoint: server.Start(t, server.Options{}).Endpoint}
	root, app := guest.restrict()
	app.status("", "only root")
	guest.as("eve:guess").do(4, "GET /v2/top?recent=1h")
	root.wantRefusals("v2 refused /v2/top eve")
	app.do(4, "GET /v2/keys/app?hidden=true")
	lacks(t, root.status("--since 1h", "wrong user.*user=eve"), "user=app")

	guest.do(4, "GET /v2/keys/probe")
	app.do(4, "GET /v2/keys/other?hidden=true")
	guest.as("app:guess").do(4, "GET /v2/keys/app?hidden=true")
	root.do(4, "PUT /v2/keys/a value=%zz")
	root.status("", "WARN .*from=127.0.0.1 method=GET path=/v2/keys/probe", "WARN .*user=app method=GET path=/v2/keys/other",
		"wrong user.*user=eve", "wrong user.*user=app", `Invalid POST form .*error="invalid URL escape"`)
}

func TestOnlyTheReadOfHealthLeavesNoWarning(t *testing.T) {
	t.Parallel()
	guest := user{t: t, endpoint: server.Start(t, server.Options{}).Endpoint}
	for _, command := range []string{"user add root:r", "user add ann:a", "auth enable"} {
		guest.pando(strings.Fields(command + " --v3")...)
	}
	ann, ctx := guest.as("ann:a").v3(), server.Context(t)
	_, _ = ann.Get(ctx, "health") // a line about this refusal would be ann's only line of the minute
	_, _ = ann.Put(ctx, "health", "")
	guest.as("root:r").status("", "permission denied  .*user=ann method=.*/Put key=health")
}

func TestTimelineNamesARestoreOnce(t *testing.T) {
	t.Parallel()
	file, dir := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "data")
	server.Pando(t, "backup", "--endpoints", server.Start(t, server.Options{}).Endpoint, file)
	server.Pando(t, "restore", "--data-dir", dir, file)
	const restored = "restored from a backup"
	for _, wantLogged := range []int{1, 0} {
		s := server.Start(t, server.Options{Dir: dir})
		u := user{t: t, endpoint: s.Endpoint}
		timeline := u.status("", restored+"  file=")
		u.status("--since 1h", "run `pando history`")
		must.Succeed(t, s.Stop())
		logged := strings.Count(s.Log(), restored)
		if logged != wantLogged || strings.Count(timeline, restored) != 1 {
			t.Errorf("this start has logged %d restores, want %d. The timeline is:\n%s", logged, wantLogged, timeline)
		}
	}
}
