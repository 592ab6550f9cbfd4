//go:build long

package clientcmd_test

import (
	"fmt"
	"maps"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pando/internal/cli/keyspace"
	"pando/test/harness/clitest"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// job is a command line, and what it does when all goes well. mishaprig_test.go has the keys, users
// and files that it finds.
type job struct {
	line string // $D is the directory of the trial, $N a name, and $S the server
	// effect has words of three kinds: NAME=VALUE, -NAME removes all at and below a name, and FROM>TO
	// copies it. $V is the value that the mishap chooses.
	effect  string
	about   subject
	v2Only  bool
	stdin   string
	at      string // matches the request that the mishap hits; "": the first write
	endless bool
	offline bool // the command sends no request
	prepare func(*trial)
}

var jobs = []job{
	{line: "set $D/new", stdin: "$V", effect: "new=$V"},
	{line: "mk $D/new", stdin: "$V", effect: "new=$V"},
	{line: "update $D/old/x", stdin: "$V", effect: "old/x=$V"},
	{line: "rm -r $D/src", effect: "-src"},
	{line: "mkdir $D/new", effect: "new=directory", v2Only: true},
	{line: "setdir $D/src/a", effect: "src/a=directory", v2Only: true},
	{line: "updatedir --ttl 1h $D/empty", effect: "empty=expiring", v2Only: true},
	{line: "rmdir $D/empty", effect: "-empty", v2Only: true},
	{line: "prune $D", effect: "-empty", v2Only: true},
	{line: "edit $D/src/a", effect: "src/a=$V!"},
	{line: "cp -r $D/src $D/dst", effect: "src>dst"},
	{line: "mv -r $D/src $D/dst", effect: "src>dst -src"},
	{line: "mv -r --atomic $D/src $D/dst", effect: "src>dst -src"},
	{line: "import --prune --to $D/old saved", effect: "-old src>old", prepare: saving("export $D/src")},
	{line: "export $D/src --to-etcd3 $S$D/dst", effect: "src>dst", about: v3Keys, v2Only: true},
	{line: "mirror --once --prune $S$D/src $S$D/old", effect: "-old src>old"},
	{line: "undo $D --before $I", stdin: "y\n", effect: "src/a=$V", prepare: (*trial).removeValue},
	{line: "backup -", effect: "backup=$V", at: "snapshot", v2Only: true},
	{line: "restore saved --data-dir restored --initial-cluster default=http://localhost:2380", effect: "restored=true",
		prepare: saving("backup -"), v2Only: true, offline: true},
	{line: "recover saved --data-dir .", effect: "ordered=true", prepare: saving("backup -"), v2Only: true, offline: true},
	{line: "rejoin http://localhost:2380 --data-dir .", effect: "ordered=true", v2Only: true, offline: true},
	{line: "exec-watch --serial $D/src/a -- sh last-job", effect: "job=ran", at: "wait=true|/Watch", endless: true},
	{line: "lock --ttl 1h $D -- sh job", stdin: "$V", effect: "job=$V", v2Only: true},
	// The second write is the release. After a lost first response, elect would wait for its own TTL.
	{line: "elect --ttl 1h $D-leader me -- sh job", stdin: "$V", effect: "job=$V", at: "DELETE", v2Only: true},

	{line: "user add $N-new", stdin: "pw\n", effect: "user-new=[]", about: accounts},
	{line: "user remove $N", effect: "-user -access", about: accounts},
	{line: "user grant $N --roles root", effect: "user=[dev,root]", about: accounts},
	{line: "user revoke $N --roles dev", effect: "user=[] -access", about: accounts},
	{line: "user passwd $N", stdin: "other\n", effect: "-access", about: accounts},
	{line: "role add $N-new", effect: "role-new=[]", about: accounts},
	{line: "role remove $N", effect: "-role", about: accounts},
	{line: "role grant $N --path /b --read", effect: "role=[/a,/b]", about: accounts},
	{line: "role revoke $N --path /a --read", effect: "role=[]", about: accounts},
	{line: "auth import -", stdin: "roles: {$N-new: {v2: {read: [/b]}}}\n", effect: "role-new=[/b]", about: accounts, v2Only: true},
	{line: "auth enable", effect: "auth=true", about: settings, prepare: (*trial).disableAuth},
	{line: "auth disable", effect: "auth=false", about: settings},
	{line: "share $D", effect: "shared=true", about: settings, v2Only: true},
	{line: "member add new $P", effect: "$P=member", about: members, v2Only: true},
	{line: "member update $I $P", effect: "-$L $P=member", about: members, v2Only: true, prepare: (*trial).addLearner},
	{line: "member remove $I", effect: "-$L", about: members, v2Only: true, prepare: (*trial).addLearner},
	// test/cluster/beside has a move to finish. Here the command only must not change the keys.
	{line: "migrate finish", at: "migration", v2Only: true},
}

// mishap is something that goes wrong, or is unusual, while a command runs.
type mishap struct {
	name    string
	login   string // "": root, with the password
	value   string // "": plain text
	hidden  bool
	mayFail bool
	strike  func(*trial, *http.Request) // handles the request that it hits, which gets no response
}

var mishaps = []mishap{
	{name: "password prompt", login: "root"},
	{name: "Ctrl-C", mayFail: true, strike: (*trial).interrupt},
	{name: "lost response", mayFail: true, strike: (*trial).loseResponse},
	{name: "restart", mayFail: true, strike: (*trial).dropConnections},
	{name: "comes back empty", mayFail: true, strike: (*trial).replaceServer},
	{name: "partial rights", mayFail: true, login: "dev:pw", hidden: true},
	{name: "hidden keys", hidden: true},
	{name: "binary value", value: "\x00\xff\r\n%41&+; \xc3"},
	{name: "large value", value: strings.Repeat("%41&a=+; é\n.", 22_000)},
}

func TestEveryCommandHasItsMishaps(t *testing.T) {
	for _, row := range clientRows() {
		name := row.Name
		hasJob := slices.ContainsFunc(jobs, func(j job) bool { return strings.HasPrefix(j.line+" ", name+" ") })
		if hasJob == slices.Contains(clitest.ReadOnly, name) {
			t.Errorf("%s has to be either in jobs or in clitest.ReadOnly", name)
		}
	}
}

// TestMishaps holds every job to the rules in docs/reference/client.md, under every mishap.
func TestMishaps(t *testing.T) {
	need.Full(t)
	t.Parallel()
	for _, m := range mishaps {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			shared := startStage(t, m)
			onlyKeys := m.strike == nil && m.login == ""
			for i, j := range jobs {
				for _, api := range []string{"v2", "v3"} {
					if (api == "v3" && j.v2Only) || (onlyKeys && j.about > v3Keys) || (j.offline && m.strike != nil) {
						continue
					}
					t.Run(api+" "+strings.NewReplacer("/", ".", "$", "").Replace(j.line), func(t *testing.T) {
						tr := &trial{T: t, stage: shared, job: j, mishap: m, v3: api == "v3", id: fmt.Sprint(api, "-", i)}
						if j.about == members {
							tr.stage = startStage(t, m)
						}
						tr.setUp()
						before := tr.observe(tr.server)
						status := tr.execute()
						tr.checkOutput(status)
						tr.checkState(status, before)
					})
				}
			}
		})
	}
}

// TestJobsUseBothAPIs: a row may leave out v3 only if its command line refuses --v3.
func TestJobsUseBothAPIs(t *testing.T) {
	t.Parallel()
	for _, j := range jobs {
		if j.v2Only {
			clitest.Says(t, 1, clitest.At(server.FreeAddr(t), "--v3 "+j.line), "--v3: ")
		}
	}
}

func (tr *trial) checkOutput(status int) {
	said := tr.stderr.String()
	if found := regexp.MustCompile(`assword: |warning: |note: |Error: |\[y/N]`).Find(tr.stdout.Bytes()); found != nil {
		tr.Errorf("standard output has %q", found)
	}
	switch {
	case tr.strike != nil && !tr.struck.Load():
		tr.Error("the mishap did not happen")
	case status == 0, tr.interrupted.Load():
	case !tr.mayFail || said == "":
		tr.Errorf("status %d", status)
	case tr.strike != nil && tr.at == "" && !tr.replaced.Load() && !strings.Contains(said, "outcome is unknown"):
		tr.Error("the user is not told that the write may have been made")
	case tr.strike != nil || tr.about != keys:
	case tr.v3 && strings.Contains(tr.line, "--atomic"): // the v3 API does not say which key it refused
	case strings.Contains(tr.line, "$D") && !strings.Contains(said+tr.stdout.String(), tr.vars["D"]):
		tr.Error("the refusal names no key")
	}
}

func (tr *trial) checkState(status int, before facts) {
	want, got := tr.expected(before), tr.observe(tr.server)
	all := maps.Clone(before)
	maps.Copy(all, want)
	maps.Copy(all, got)
	result := got
	if tr.replaced.Load() {
		result = tr.observe(tr.blank)
	}
	claimsSuccess := status == 0 && !(tr.endless && tr.interrupted.Load())
	for name := range all {
		excused := path.Base(name) == "_h" && strings.Contains(tr.stderr.String(), "names that begin with _")
		switch {
		case got[name] != before[name] && got[name] != want[name]:
			tr.Errorf("%s was %.40q, and is %.40q", name, before[name], got[name])
		case claimsSuccess && want[name] != before[name] && result[name] != want[name] && !excused:
			tr.Errorf("status 0, but %s is %.40q instead of %.40q", name, result[name], want[name])
		case want.has(before[name]) && !got.has(before[name]):
			tr.Errorf("the only copy of %s is lost", name)
		}
	}
}

// facts are the keys and other things that a command may change, by name.
type facts map[string]string

func (f facts) has(value string) bool { return slices.Contains(slices.Collect(maps.Values(f)), value) }

// expected applies the job's effect.
func (tr *trial) expected(before facts) facts {
	want := maps.Clone(before)
	for word := range strings.FieldsSeq(tr.effect) {
		if name, value, sets := strings.Cut(word, "="); sets {
			want[tr.expand(name)] = tr.expand(value)
			continue
		}
		from, to, copies := strings.Cut(tr.expand(strings.TrimPrefix(word, "-")), ">")
		for name, value := range before {
			switch {
			case !keyspace.Within(name, from):
			case copies:
				want[keyspace.Move(name, from, to)] = value
			default:
				delete(want, name)
			}
		}
	}
	return want
}
