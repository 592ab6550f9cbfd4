//go:build long

package surroundings

import (
	"context"
	"fmt"
	"hash/crc32"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/client"
	"pando/internal/cli/account"
	"pando/internal/cli/keyspace"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

const (
	// largeValue is the size of one value in each trial's directory. It makes a needless listing show.
	largeValue = 100_000
	// changes is how often KEY changes while a command follows it.
	changes = 6
)

// trial is one run of a command. Its keys, its user and its role have its name.
type trial struct {
	*testing.T
	place   *place
	command command
	v3      bool
	name    string
	space   keyspace.Space // at the leader, past the surrounding
	meter   *meter
	dir     string // the command's working directory

	index            uint64 // of the last write
	learner, peerURL string
}

// facts are the things that a trial's command may change, by name.
type facts map[string]string

type outcome struct {
	args           []string
	status         int
	stdout, stderr string
	cost           cost
	before, after  facts
}

func (o outcome) String() string {
	return fmt.Sprintf("pando %s: status %d, %v\n%.500s%.1000s",
		strings.Join(o.args, " "), o.status, o.cost, o.stdout, o.stderr)
}

func newTrial(t *testing.T, p *place, c command, v3 bool, name string) *trial {
	if v3 { // a command would point out the keys of the same name in v2
		name += "-v3"
	}
	return &trial{
		T: t, place: p, command: c, v3: v3, name: name, dir: t.TempDir(), peerURL: "http://" + server.FreeAddr(t),
		space: clitest.SpaceOf(t, p.leader(), v3, "root"), meter: startMeter(t, p.address(v3)),
	}
}

func (tr *trial) url() string { return "http://" + renamed(tr.meter.address(), tr.place.host) }

// expand replaces the words that stand for arguments, as they do in the help.
func (tr *trial) expand(text string) string {
	dir := "/" + tr.name
	return strings.NewReplacer(
		"PEER-URL", tr.peerURL, "URL/DIR", tr.url()+dir+"/dir", "URL/NEW", tr.url()+dir+"/new",
		"LEADER/NEW", tr.place.members[0]+dir+"/new",
		"ETCD_WATCH_VALUE", "ETCD_WATCH_VALUE", "DIR", dir+"/dir", "KEY", dir+"/dir/a", "NEW", dir+"/new",
		"VALUE", "text", "NAME", tr.name, "FILE", "keys.json", "INDEX", fmt.Sprint(tr.index), "ID", tr.learner,
	).Replace(text)
}

func (tr *trial) put(key, value string) {
	r, err := tr.space.Set(tr.Context(), tr.expand(key), value, client.SetOptions{})
	must.Succeed(tr, err)
	tr.index = r.Node.ModifiedIndex
}

func (tr *trial) setUp() {
	a, ctx := account.RegistryOf(tr.space), tr.Context()
	switch c := tr.command; {
	case c.prepare != nil:
		c.prepare(tr)
	case c.isAbout("role"):
		must.Succeed(tr, a.AddRole(ctx, tr.name), a.GrantRole(ctx, tr.name, client.Grants{Read: []string{"/a"}}))
	case c.isAbout("user"):
		must.Succeed(tr, a.AddRole(ctx, tr.name), a.AddUser(ctx, tr.name, "pw"), a.GrantUser(ctx, tr.name, []string{tr.name}))
	default:
		tr.put("DIR/large", strings.Repeat("x", largeValue))
		tr.put("DIR/sub/b", "b")
		tr.put("KEY", "a")
		tr.writeFile(`{"a": "imported"}`)
	}
	for _, follower := range tr.place.members[1:] { // a plain read there must not miss these writes
		server.Send(tr, http.MethodGet, follower+"/v2/keys?quorum=true", "",
			"Authorization", server.BasicAuth("root:pw"))
	}
}

// writeFile writes FILE.
func (tr *trial) writeFile(text string) {
	must.Succeed(tr, os.WriteFile(filepath.Join(tr.dir, tr.expand("FILE")), []byte(tr.expand(text)), 0o600))
}

func (tr *trial) writeAccessFile() { tr.writeFile(`{"roles": {"NAME": {"read": ["/a/"]}}}`) }

// addRoot creates the user that passwords need, in both APIs.
func (p *place) addRoot() {
	for _, v3 := range p.apis() {
		must.Succeed(p, account.RegistryOf(clitest.SpaceOf(p.T, p.leader(), v3, "root")).AddUser(p.Context(), "root", "pw"))
	}
}

func (tr *trial) enableAuth() {
	must.Succeed(tr, account.RegistryOf(tr.space).EnableAuth(tr.Context()))
	tr.disableAuthLater()
}

func (tr *trial) disableAuthLater() {
	tr.Cleanup(func() { _ = account.RegistryOf(tr.space).DisableAuth(context.Background()) }) // v2 refuses if they are off
}

func (tr *trial) addLearner() {
	members := pb.NewClusterClient(clitest.SpaceOf(tr.T, tr.place.leader(), true, "root").(*keyspace.V3))
	request := &pb.MemberAddRequest{PeerURLs: []string{"http://" + server.FreeAddr(tr)}, IsLearner: true}
	r, err := members.MemberAdd(tr.Context(), request)
	must.Succeed(tr, err)
	tr.learner = fmt.Sprintf("%x", r.Member.ID)
	tr.Cleanup(func() { // a cluster has room for one learner, which the command may have removed
		_, _ = members.MemberRemove(context.Background(), &pb.MemberRemoveRequest{ID: r.Member.ID})
	})
}

// args names the cluster as the users of the surrounding do.
func (tr *trial) args() []string {
	args := strings.Fields(tr.command.name)
	line := strings.Fields(tr.expand(tr.command.line))
	if tr.command.name == "bench" { // its workload comes before its flags
		args, line = append(args, line...), nil
	}
	switch {
	case tr.command.name == "mirror":
	case tr.place.usesSRV && !tr.command.isAbout("bench", "health"):
		args = append(args, "--insecure-discovery", "--discovery-srv", publishSRV("etcd-client", tr.meter.address()))
	default:
		args = append(args, "--endpoints", tr.url())
	}
	if tr.v3 {
		args = append(args, "--v3")
	}
	return append(args, line...)
}

// launch starts the command with the input "y", which serves as a password and as a confirmation.
// Its output goes to files, which read returns.
func (tr *trial) launch() *exec.Cmd {
	cmd := exec.CommandContext(server.Context(tr), server.Build(tr), tr.args()...)
	stdout, err := os.Create(filepath.Join(tr.dir, "stdout"))
	must.Succeed(tr, err)
	defer stdout.Close()
	stderr, err := os.Create(filepath.Join(tr.dir, "stderr"))
	must.Succeed(tr, err)
	defer stderr.Close()
	cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = tr.dir, strings.NewReader("y\n"), stdout, stderr
	cmd.Env = append(os.Environ(), "VISUAL=printf ! >>")
	mayTimeOut := tr.lacksSomething() && slices.Contains(clitest.ReadOnly, tr.command.name)
	if !mayTimeOut {
		cmd.Env = append(cmd.Env, server.PatientClient...)
	}
	must.Succeed(tr, cmd.Start())
	tr.Cleanup(func() { _ = cmd.Wait() }) // the end of the test has killed it
	return cmd
}

func (tr *trial) read(file string) string { return string(must.Read(tr, filepath.Join(tr.dir, file))) }

func (tr *trial) run() outcome {
	tr.setUp()
	o := outcome{before: tr.observe()}
	cmd := tr.launch()
	if tr.command.follows && !tr.lacksSomething() {
		tr.changeWhileFollowed()
		must.Succeed(tr, cmd.Process.Signal(os.Interrupt))
	}
	_ = cmd.Wait() // the status tells the outcome
	o.args, o.status, o.stdout, o.stderr = cmd.Args[1:], cmd.ProcessState.ExitCode(), tr.read("stdout"), tr.read("stderr")
	o.cost, o.after = tr.meter.stop(), tr.observe()
	return o
}

func (tr *trial) changeWhileFollowed() {
	tr.changeAndAwait("the first change")
	if !tr.v3 { // a v3 watch stays at one member
		tr.place.setLag(longLag)
		defer tr.place.setLag(usualLag)
	}
	for i := range changes {
		tr.changeAndAwait(fmt.Sprintf("change %c", 'A'+i))
	}
}

// changeAndAwait writes KEY, and waits until the command has printed or copied the value.
func (tr *trial) changeAndAwait(value string) {
	tr.put("KEY", value)
	server.Eventually(tr, "the command follows", func() error {
		if strings.Contains(tr.read("stdout"), value) || tr.valueOf("NEW/a") == value {
			return nil
		}
		return fmt.Errorf("it has not got %q, and says: %.1000s", value, tr.read("stderr"))
	})
}

// valueOf returns "" for a key that cannot be read.
func (tr *trial) valueOf(key string) string {
	r, err := tr.space.Get(tr.Context(), tr.expand(key), client.GetOptions{Quorum: true})
	if err != nil {
		return ""
	}
	return r.Node.Value
}

func (tr *trial) observe() facts {
	switch {
	case tr.command.isAbout("member"):
		return tr.observeMembers()
	case tr.command.isAboutAccounts():
		return tr.observeAccounts()
	}
	all := facts{}
	whole := keyspace.ReadOptions{GetOptions: client.GetOptions{Recursive: true, Quorum: true}}
	l, err := tr.space.Read(tr.Context(), "/"+tr.name, whole)
	if keyspace.IsMissing(err) {
		return all
	}
	must.Succeed(tr, err)
	for n, err := range l.Sorted {
		must.Succeed(tr, err)
		all[n.Key] = fmt.Sprintf("%.10q (CRC %x, directory %t, expires %t)",
			n.Value, crc32.ChecksumIEEE([]byte(n.Value)), n.Dir, keyspace.Expires(n))
	}
	return all
}

// observeMembers needs no quorum, which a new member takes away.
func (tr *trial) observeMembers() facts {
	members, err := clitest.ClientOf(tr.T, tr.place.leader()).Members(tr.Context())
	must.Succeed(tr, err)
	hasURL := func(m client.Member) bool { return slices.Contains(m.PeerURLs, tr.peerURL) }
	return facts{
		"new members":      fmt.Sprint(len(members) - len(tr.place.members)),
		"has the peer URL": fmt.Sprint(slices.ContainsFunc(members, hasURL)),
	}
}

// observeAccounts takes the failure to read a user or a role for its absence.
func (tr *trial) observeAccounts() facts {
	a, ctx := account.RegistryOf(tr.space), tr.Context()
	_, refusal := account.RegistryOf(clitest.SpaceOf(tr.T, tr.place.leader(), tr.v3, "")).Users(ctx)
	all := facts{"passwords": fmt.Sprint(refusal != nil)}
	if user, err := a.User(ctx, tr.name); err == nil {
		all["user"] = fmt.Sprint(user.Roles)
	}
	if role, err := a.Role(ctx, tr.name); err == nil {
		all["role"] = fmt.Sprint(role.Permissions)
	}
	return all
}
