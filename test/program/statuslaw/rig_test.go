//go:build long

package statuslaw

import (
	"bytes"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/client"
	"pando/internal/cli/account"
	"pando/internal/cli/keyspace"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// keysPerDir is so large that half of a directory is more than ten keys.
const keysPerDir = 22

// attemptsPerServer keeps the data small, because each attempt reads all of it twice.
const attemptsPerServer = 12

// stage is the server of the attempts. Both of its APIs have passwords, and the role dev.
type stage struct {
	t      *testing.T
	server *server.Server
	v2     *keyspace.V2
	v3     *keyspace.V3
	tap    *tap
	left   int // how many more attempts the server is good for
}

func (s *stage) replaceServer() {
	t := s.t
	if s.server != nil {
		s.server.Kill()
	}
	s.server = server.Start(t, server.Options{Args: []string{"--bcrypt-cost=4", "--enable-v3"}})
	s.tap, s.left = startTap(t, strings.TrimPrefix(s.server.Endpoint, "http://")), attemptsPerServer
	s.v2 = clitest.SpaceOf(t, s.server, false, "root").(*keyspace.V2)
	s.v3 = clitest.SpaceOf(t, s.server, true, "root").(*keyspace.V3)
	for _, accounts := range []account.Registry{account.RegistryOf(s.v2), account.RegistryOf(s.v3)} {
		must.Succeed(t, accounts.AddUser(t.Context(), "root", "pw"), accounts.AddRole(t.Context(), "dev"))
		must.Succeed(t, accounts.EnableAuth(t.Context()))
	}
}

// facts are the keys, accounts, members and files that a command may change, by name.
type facts map[string]string

// word is a part of a command line.
type word struct {
	kind, text string
	trace      string // shows that the word was used; "": nothing does
}

func (w word) isFlag() bool { return strings.HasPrefix(w.text, "-") && w.text != "--" }

// attempt is one run of a command.
type attempt struct {
	*stage
	random  *rand.Rand
	command string
	inV3    bool
	space   keyspace.Space // the command's API
	dir     string         // the command's working directory
	index   uint64         // of the last key that was drawn
	line    []word

	status         int
	stdout, stderr string
}

func (s *stage) newAttempt(random *rand.Rand, command string, v3 bool) *attempt {
	if s.left == 0 {
		s.replaceServer()
	}
	s.left--
	a := &attempt{stage: s, random: random, command: command, inV3: v3, space: s.v2, dir: s.t.TempDir()}
	if v3 {
		a.space = s.v3
	}
	if command == "auth enable" {
		must.Succeed(s.t, account.RegistryOf(a.space).DisableAuth(s.t.Context()))
	}
	if strings.HasPrefix(command, "member ") || strings.HasPrefix(command, "auth ") { // the quorum or the passwords may go
		s.left = 0
	}
	return a
}

func (a *attempt) String() string {
	return fmt.Sprintf("pando %q: status %d\n%.500s%s", a.args(), a.status, a.stdout, a.stderr)
}

func (a *attempt) args() []string {
	args := strings.Fields(fmt.Sprintf("--v3=%t %s", a.inV3, a.command))
	for _, w := range a.line {
		args = append(args, w.text)
	}
	return args
}

func (a *attempt) hasFlag(name string) bool { return slices.Contains(a.args(), name) }

// draw returns a word of a kind, and makes the thing that it names. Any other kind is the word itself.
// Only a PATH begins with a slash, so a word in the place of a file stays in the working directory.
func (a *attempt) draw(kind string) word {
	name := fmt.Sprintf("w%08x", a.random.Uint32())
	w, accounts, ctx := word{kind, name, name}, account.RegistryOf(a.space), a.t.Context()
	switch kind {
	case "NEW", "VALUE":
	case "PATH":
		w.text = "/" + name
	case "KEY":
		a.put(name)
	case "FOREIGN":
		a.put(name + "/other")
	case "DIR":
		a.fill(name)
	case "SOURCE", "DESTINATION":
		a.fill(name)
		w.text = a.urlOf(name)
	case "FILE":
		text := name + ": v\n"
		for i := range keysPerDir - 1 {
			text += fmt.Sprintf("key%d: new\n", i)
		}
		a.writeFile(name, text)
	case "ACCESS-FILE":
		a.writeFile(name, "roles: {"+name+": {read: [/a]}}\n")
	case "BACKUP":
		a.writeFile(name, clitest.Run(a.t, a.server, "-u root:pw backup -"))
		w.trace = ""
	case "DATA-DIR":
		must.Succeed(a.t, os.Mkdir(filepath.Join(a.dir, name), 0o700))
	case "NAME", "ROLE":
		must.Succeed(a.t, accounts.AddUser(ctx, name, "pw"), accounts.GrantUser(ctx, name, []string{"dev"}),
			accounts.AddRole(ctx, name), accounts.GrantRole(ctx, name, client.Grants{Read: []string{"/a"}}))
	case "PEER-URL":
		w.trace = server.FreeAddr(a.t)
		w.text = "http://" + w.trace
	case "ID":
		w.text = a.addLearner()
		w.trace = w.text
	case "NUMBER":
		w = word{kind: kind, text: fmt.Sprint(1000 + a.random.IntN(9000))}
	case "INDEX":
		w = word{kind: kind, text: fmt.Sprint(max(a.index, 1))}
	default:
		w = word{kind: kind, text: kind}
	}
	return w
}

func (a *attempt) put(key string) {
	r, err := a.space.Set(a.t.Context(), key, "v", client.SetOptions{})
	must.Succeed(a.t, err)
	a.index = r.Node.ModifiedIndex
}

func (a *attempt) fill(dir string) {
	var writers sync.WaitGroup // which share their syncs
	failures := make([]error, keysPerDir)
	for i := 1; i < keysPerDir; i++ {
		writers.Go(func() {
			_, failures[i] = a.space.Set(a.t.Context(), fmt.Sprint(dir, "/key", i), "v", client.SetOptions{})
		})
	}
	writers.Wait()
	must.Succeed(a.t, failures...)
	a.put(dir + "/key0")
}

func (a *attempt) urlOf(dir string) string {
	if a.inV3 {
		return a.tap.url + "?dir=" + dir
	}
	return a.tap.url + "/" + dir
}

// addLearner returns the ID of a new learner. A cluster has room for only one, so any other ID is made up.
func (a *attempt) addLearner() string {
	if slices.ContainsFunc(a.line, func(w word) bool { return w.kind == "ID" }) {
		return fmt.Sprintf("%x", a.random.Uint64())
	}
	request := &pb.MemberAddRequest{PeerURLs: []string{"http://" + server.FreeAddr(a.t)}, IsLearner: true}
	r, err := pb.NewClusterClient(a.v3).MemberAdd(a.t.Context(), request)
	must.Succeed(a.t, err)
	return fmt.Sprintf("%x", r.Member.ID)
}

func (a *attempt) writeFile(name, text string) {
	must.Succeed(a.t, os.WriteFile(filepath.Join(a.dir, name), []byte(text), 0o600))
}

func (a *attempt) readFile(name string) string {
	text, err := os.ReadFile(filepath.Join(a.dir, name))
	must.Succeed(a.t, err)
	return string(text)
}

// run gives the command "y" as its input, which serves as a password, a value and a confirmation.
func (a *attempt) run() {
	ctx := server.Context(a.t)
	args := append(clitest.At(a.tap.url, "--no-sync -u root:pw"), a.args()...)
	cmd := exec.CommandContext(ctx, server.Build(a.t), args...)
	var stdout, stderr bytes.Buffer
	cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = a.dir, strings.NewReader("y\n"), &stdout, &stderr
	cmd.Env = append(os.Environ(), "VISUAL=printf ! >>")
	a.tap.recorded() // drops the requests of the previous attempt
	must.Succeed(a.t, cmd.Start())
	_ = cmd.Wait() // the status tells the outcome
	a.status, a.stdout, a.stderr = cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()
	if ctx.Err() != nil {
		a.t.Fatalf("%v\nwant the command to end by itself", a)
	}
}

// observe returns all that a command may change. It needs no quorum, which a new member takes away.
func (a *attempt) observe() facts {
	all, ctx := facts{}, a.t.Context()
	members, err := a.v2.Members(ctx)
	must.Succeed(a.t, err)
	for _, m := range members {
		all["member "+m.ID] = fmt.Sprint(m.PeerURLs)
	}
	if strings.HasPrefix(a.command, "member ") {
		return all
	}
	shares, err := a.v2.Shares(ctx)
	must.Succeed(a.t, err)
	all["shares"] = fmt.Sprint(len(shares))
	a.observeKeys(all, "v2 ", a.v2)
	a.observeKeys(all, "v3 ", a.v3)
	a.observeAccounts(all)
	must.Succeed(a.t, fs.WalkDir(os.DirFS(a.dir), ".", func(name string, _ fs.DirEntry, err error) error {
		all["file "+name] = "exists"
		return err
	}))
	return all
}

func (a *attempt) observeKeys(all facts, api string, space keyspace.Space) {
	l, err := space.Read(a.t.Context(), keyspace.Root, keyspace.ReadOptions{GetOptions: client.GetOptions{Recursive: true}})
	if client.IsCode(err, client.CodeKeyNotFound) {
		return
	}
	must.Succeed(a.t, err)
	for n, err := range l.Sorted {
		must.Succeed(a.t, err)
		all[api+n.Key] = fmt.Sprint(n.ModifiedIndex)
	}
}

func (a *attempt) observeAccounts(all facts) {
	accounts, ctx := account.RegistryOf(a.space), a.t.Context()
	enabled, err := accounts.AuthEnabled(ctx)
	users, usersErr := accounts.Users(ctx)
	roles, rolesErr := accounts.Roles(ctx)
	must.Succeed(a.t, err, usersErr, rolesErr)
	all["auth"] = fmt.Sprint(enabled)
	for _, name := range users {
		u, err := accounts.User(ctx, name)
		must.Succeed(a.t, err)
		all["user "+name] = fmt.Sprint(u.Roles)
	}
	for _, name := range roles {
		r, err := accounts.Role(ctx, name)
		must.Succeed(a.t, err)
		all["role "+name] = fmt.Sprint(r.Permissions)
	}
}
