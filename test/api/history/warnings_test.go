//go:build long

package history

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"pando/internal/monitoring/warnings"
	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// status waits until `pando status` prints all the patterns, and returns the output.
func (u user) status(flags string, patterns ...string) (out string) {
	u.t.Helper()
	args := append([]string{"status", "--endpoints", u.endpoint, "--username", u.login}, strings.Fields(flags)...)
	server.Eventually(u.t, "status "+flags, func() error {
		var code int
		out, code = server.TryPando(u.t, args...)
		if code != 0 && strings.Contains(out, "No problems.") {
			u.t.Fatalf("exit status %d:\n%s", code, out)
		}
		for _, pattern := range patterns {
			if !regexp.MustCompile(pattern).MatchString(out) {
				return fmt.Errorf("%q is missing:\n%s", pattern, out)
			}
		}
		return nil
	})
	return out
}

func lacks(t *testing.T, out string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if strings.Contains(out, text) {
			t.Errorf("%q is shown:\n%s", text, out)
		}
	}
}

func warningsFile(dir string) string { return filepath.Join(dir, "member", "warnings") }

// plantWarnings gives a stopped member a list as if it had logged the lines at a time.
func plantWarnings(t testing.TB, dir string, at time.Time, entries ...warnings.Entry) {
	var text []byte
	for _, e := range entries {
		e.First, e.Last, e.Count, e.Level = at, at, 1, "warn"
		line, _ := json.Marshal(e)
		text = fmt.Appendf(text, "%s\n", line)
		at = at.Add(time.Millisecond)
	}
	must.Succeed(t, os.WriteFile(warningsFile(dir), text, 0o600))
}

func TestWarningsAreForRootAndOutliveACrash(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--backend-bbolt-freelist-type", "map"}})
	s.AwaitLog(t, "has no meaning")
	guest := user{t: t, endpoint: s.Endpoint}
	root := guest.as("root:r")
	guest.do(4, "GET /v2/top?recent=soon", "GET /v2/top?recent=1h&member=nobody")
	root.do(2, `PUT /v2/auth/users/root {"user":"root","password":"r"}`, "PUT /v2/auth/enable", "PUT /v2/keys/a value=secret")
	guest.status("", "root also sees", "No problems")
	records, _ := root.history("")
	lacks(t, summary(records), "refused")
	guest.do(4, "GET /v2/top?recent=1h")
	lacks(t, root.status("--since 1h", "starting Pando"), "Insufficient", "only root")

	guest.as("eve\x1b[2J:secret").do(4, "PUT /v2/keys/a?value=secret")
	root.do(4, "PUT /v2/keys/a?prevValue=secret2 value=secret3")
	lacks(t, server.Get(t, s.Endpoint+"/ui/cluster.json"), "[2J")
	root.status("", `wrong user name or password.* user=eve\\x1b\[2J from=127.0.0.1`, "No problems")
	lacks(t, guest.as("root:secret").status("", "only root", "No problems"), "[2J")

	server.Until(t, "the list is saved", func() bool {
		text, _ := os.ReadFile(warningsFile(s.Dir))
		return strings.Contains(string(text), "wrong user")
	})
	s.Kill()
	s = server.Start(t, server.Options{Dir: s.Dir})
	root.endpoint = s.Endpoint
	out := root.status("--since 12h", `(?s)In the last 12 hours.*is the leader.*wrong user.*did not stop cleanly.*\n\nNo problems`)
	lacks(t, out, "secret", "\x1b", "has no meaning", "authentication is enabled")
	root.status("-o json", `"recent": ?\[\s*\{\s*"member"`, `"recentGaps": ?\[\]`)
	if info, err := os.Stat(warningsFile(s.Dir)); err != nil || info.Mode() != 0o600 {
		t.Errorf("the file is %v, %v", info, err)
	}
}

func TestStartsAndOldWarningsNeedSince(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	server.Until(t, "a run without a warning about the busy machine", func() bool {
		must.Succeed(t, s.Stop())
		plantWarnings(t, s.Dir, time.Now().Add(-30*time.Hour), warnings.Entry{Message: "yesterday"})
		s = server.Start(t, server.Options{Dir: s.Dir})
		return !strings.Contains(user{t: t, endpoint: s.Endpoint}.status("", "No problems"), "In the last")
	})
	must.Succeed(t, s.Stop())
	s = server.Start(t, server.Options{Dir: s.Dir})
	u := user{t: t, endpoint: s.Endpoint}
	lacks(t, u.status("--since 2d", `\n\d{4}-\d\d-\d\d .*yesterday`, "starting Pando"), "cleanly")
	u.status("--since 2999-01-01", "Since 2999-01-01 00:00:00, no member has")
}

func TestWarningsOfAllMembers(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3})
	m := c.Members()
	m[1].Stop()
	planted := []warnings.Entry{{Message: "the oldest, about a member"}}
	for i := range 200 { // several pages
		planted = append(planted, warnings.Entry{Message: fmt.Sprint("planted ", i), Details: strings.Repeat("<", 200), Clients: true})
	}
	plantWarnings(t, m[1].Dir, time.Now().Add(-time.Minute), planted...)
	m[1].Start()
	all := m[0].Endpoint + "/v2/top?recent=1h"
	server.Until(t, "a peer gets each entry once", func() bool {
		var list struct{ Recent json.RawMessage }
		must.Succeed(t, json.Unmarshal([]byte(server.Get(t, all)), &list))
		return strings.Count(string(list.Recent), "planted") == 200
	})

	c.MoveLeader(m[1])
	c.MoveLeader(m[0])
	at(t, m[0]).status("--since 1h", "a client has moved the leadership")

	at(t, m[2]).status("--since 1h", "m1 +planted 0", "m0,m2 +m1 has stopped")

	c.Isolate(m[1])
	out := at(t, m[0]).status("", `shortened from \d+ lines`)
	if n := len(regexp.MustCompile(`:\d\d +[A-Z]* +m[\d,m]+  `).FindAllString(out, -1)); n != 20 {
		t.Errorf("%d entries are shown:\n%s", n, out)
	}
	at(t, m[0]).status("", "m1 +the oldest")
	m[1].Kill()
	at(t, m[0]).status("", "member m1 gave no list")
}

func TestWarningsBeforeTheFirstQuorum(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Options{Size: 3})
	m := c.Members()[0]
	m.Launch()
	at(t, m).status("--since 1h", "m0 +starting Pando")
	m.Stop()
	plantWarnings(t, m.Dir, time.Now(), warnings.Entry{Message: "planted warning"}, warnings.Entry{Message: "planted event", Routine: true})
	m.Launch()
	lacks(t, at(t, m).status("--since 1h", "m0 +m1 cannot be reached yet"), "planted")
	c.Members()[1].Launch()
	c.Members()[2].Launch()
	at(t, m).status("--since 1h", "planted warning", "planted event")
}

func TestStatusDoesNotListItsOwnV2Requests(t *testing.T) {
	t.Parallel()
	m := cluster.New(t, cluster.Options{Size: 1}).Members()[0]
	m.Args = []string{"--enable-v2=false", "--ui", "off"}
	m.Launch() // Start would read a v2 key
	u := at(t, m)
	lacks(t, u.status("--since 1h", "starting Pando", "No problems"), "refused")
	u.do(4, "GET /v2/machines")
	u.status("--since 1h", "v2 API is off.*/v2/machines")
}
