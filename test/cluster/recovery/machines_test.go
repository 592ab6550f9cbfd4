package recovery

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// machine has a member's settings, and its latest process.
type machine struct {
	*managed.Member
	t *testing.T
}

// forBothKinds runs a test with etcd's flags, and with --init and --join.
func forBothKinds(t *testing.T, test func(t *testing.T, secure bool)) {
	t.Parallel()
	for name, secure := range map[string]bool{"flags": false, "init": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, secure)
		})
	}
}

// newMachine returns a machine that has not started. Its Bootstrap is left to the caller.
func newMachine(t *testing.T, name string, secure bool) *machine {
	o := server.Options{Name: name, Dir: filepath.Join(t.TempDir(), "data"), Client: server.FreeAddr(t), Peer: server.FreeAddr(t)}
	if secure {
		o.TLS, o.PeerTLS = new(tls.Config), true
	}
	must.Succeed(t, os.Mkdir(o.Dir, 0o700))
	return &machine{&managed.Member{Name: name, Options: o}, t}
}

// startCluster starts n voters, named a, b and so on. Each change gets every machine before its start.
func startCluster(t *testing.T, secure bool, n int, changes ...func(*machine)) (all []*machine) {
	var list []string
	for i := range n {
		m := newMachine(t, string(rune('a'+i)), secure)
		for _, change := range changes {
			change(m)
		}
		all, list = append(all, m), append(list, m.Name+"="+m.peerURL())
	}
	for i, m := range all {
		switch {
		case !secure:
			m.Options.Bootstrap = []string{"--initial-cluster", strings.Join(list, ",")}
		case i == 0:
			m.Options.Bootstrap = []string{"--init"}
		default:
			all[0].Await(t)
			m.Options.Bootstrap = []string{"--join", all[0].Token(t)}
		}
		m.Restart(t)
	}
	for _, m := range all {
		m.Await(t)
	}
	if secure {
		all[0].AwaitVoters(t, n-(n+1)%2, n)
	}
	all[0].write("first")
	for _, m := range all {
		m.has("first")
	}
	return all
}

func withWALDir(m *machine) {
	m.Options.Args = append(m.Options.Args, "--wal-dir", filepath.Join(m.t.TempDir(), "log"))
}

func (m *machine) secure() bool    { return m.Options.PeerTLS }
func (m *machine) peerURL() string { return server.Scheme(m.secure()) + m.Options.Peer }

func (m *machine) start() {
	m.t.Helper()
	m.Restart(m.t)
	m.Await(m.t)
}

// isRefused starts the member, which has to exit with the texts.
func (m *machine) isRefused(texts ...string) {
	m.t.Helper()
	m.Restart(m.t)
	m.Exits(m.t, 1, texts...)
}

func kill(machines ...*machine) {
	for _, m := range machines {
		m.Kill()
	}
}

func (m *machine) loseDisk() {
	must.Succeed(m.t, os.RemoveAll(m.Options.Dir), os.Mkdir(m.Options.Dir, 0o700))
}

// offline runs a command on the stopped member's data directory.
func (m *machine) offline(args ...string) string {
	m.t.Helper()
	return server.Pando(m.t, append(args, "--data-dir", m.Options.Dir)...)
}

// fails is offline for a command that has to fail with a text, and to change nothing.
func (m *machine) fails(text string, args ...string) {
	m.t.Helper()
	before := server.Checksums(m.t, m.Options.Dir)
	out, status := server.TryPando(m.t, append(args, "--data-dir", m.Options.Dir)...)
	if status == 0 || !strings.Contains(out, text) {
		m.t.Errorf("pando %v exits with %d, and does not say %q:\n%s", args, status, text, out)
	}
	if after := server.Checksums(m.t, m.Options.Dir); !maps.Equal(before, after) {
		m.t.Errorf("pando %v has changed the files %v to %v", args, before, after)
	}
}

// online runs a command against the running member.
func (m *machine) online(args ...string) string {
	m.t.Helper()
	if m.secure() {
		return m.Pando(m.t, args...)
	}
	return server.Pando(m.t, slices.Concat(server.PatientFlags, []string{"--endpoints", m.Endpoint, "--no-sync"}, args)...)
}

// invite returns the argument of `pando rejoin` for another machine.
func (m *machine) invite(other *machine) string {
	if m.secure() {
		return m.Token(m.t)
	}
	m.online("member", "add", other.Name, other.peerURL())
	return m.peerURL()
}

func (m *machine) rejoin(recovered *machine) {
	m.t.Helper()
	m.offline("rejoin", recovered.invite(m))
	m.start()
}

func (m *machine) backup() string {
	file := filepath.Join(m.t.TempDir(), "pando.snap")
	m.online("backup", file)
	return file
}

func (m *machine) client() *http.Client {
	if m.secure() {
		return managed.HTTP(m.t, m.Root(m.t))
	}
	return http.DefaultClient
}

// position is what a client sees of a cluster when it writes.
type position struct{ cluster, member, term, index, revision uint64 }

// write creates a key in v2, and writes to v3.
func (m *machine) write(key string) position {
	m.t.Helper()
	var v2 struct {
		Node struct{ ModifiedIndex uint64 }
	}
	var v3 struct{ Header map[string]string }
	server.Eventually(m.t, m.Name+" accepts writes", func() error {
		text, err := server.FetchOK(m.client(), http.MethodPost, m.Endpoint+"/v3/kv/put", `{"key":"eA=="}`)
		if err != nil || json.Unmarshal([]byte(text), &v3) != nil {
			return fmt.Errorf("%s (%v)", text, err)
		}
		_, text, err = server.Fetch(m.client(), http.MethodPut, m.Endpoint+"/v2/keys/"+key+"?value=1", "")
		if json.Unmarshal([]byte(text), &v2) != nil || v2.Node.ModifiedIndex == 0 {
			return fmt.Errorf("%s (%v)", text, err)
		}
		return nil
	})
	field := func(name string) uint64 {
		n, err := strconv.ParseUint(v3.Header[name], 10, 64)
		must.Succeed(m.t, err)
		return n
	}
	return position{field("cluster_id"), field("member_id"), field("raft_term"), v2.Node.ModifiedIndex, field("revision")}
}

// writeAbove is write, whose index and revision have to exceed those of an earlier write.
func (m *machine) writeAbove(earlier position, key string) position {
	m.t.Helper()
	now := m.write(key)
	if now.index <= earlier.index || now.revision <= earlier.revision {
		m.t.Errorf("%s gives out %+v after %+v", m.Name, now, earlier)
	}
	return now
}

// has checks the v2 keys, by a linearizable read.
func (m *machine) has(keys ...string) {
	m.t.Helper()
	var got []string
	for line := range strings.Lines(m.online("ls", "--quorum", "--sort", "/")) {
		if key, isKey := strings.CutPrefix(strings.TrimSpace(line), "/"); isKey {
			got = append(got, key)
		}
	}
	if slices.Sort(keys); !slices.Equal(got, keys) {
		m.t.Errorf("%s has the keys %v, want %v", m.Name, got, keys)
	}
}

// kept returns the data directories that orders have set aside, the oldest first.
func (m *machine) kept() []string {
	dirs, err := filepath.Glob(filepath.Join(m.Options.Dir, ".keep", "2*"))
	must.Succeed(m.t, err)
	return dirs
}

// keeps checks that the latest of those directories can be restored, and has a key.
func (m *machine) keeps(key string, flags ...string) {
	m.t.Helper()
	dirs, rescued := m.kept(), newMachine(m.t, "rescued", false)
	if len(dirs) == 0 {
		m.t.Fatalf("%s has kept no data", m.Name)
	}
	rescued.offline(append([]string{"restore", dirs[len(dirs)-1]}, flags...)...)
	if !strings.Contains(string(must.Read(m.t, filepath.Join(rescued.Options.Dir, "restore.snap"))), `"/1/`+key+`"`) {
		m.t.Errorf("%v lacks the key %s", dirs, key)
	}
}
