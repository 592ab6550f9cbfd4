//go:build long

package clientcmd_test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/client"
	"pando/internal/backup"
	"pando/internal/cli/account"
	"pando/internal/cli/keyspace"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// subject says which facts a trial observes.
type subject int

const (
	keys subject = iota // in the command's API, and the files that the command writes
	v3Keys
	accounts
	settings
	members // the trial needs a server to itself
)

// stage is a server with passwords in both APIs. The user dev may read all keys.
type stage struct {
	server *server.Server
	blank  *server.Server // takes the place of server if that comes back empty
}

func startStage(t *testing.T, m mishap) (s stage) {
	o, ctx := server.Options{Args: []string{"--bcrypt-cost=4", "--enable-v3"}}, t.Context()
	s.server = server.Start(t, o)
	if m.name == "comes back empty" {
		s.blank = server.Start(t, o)
	}
	for _, v3 := range []bool{false, true} {
		a := account.RegistryOf(clitest.SpaceOf(t, s.server, v3, "root"))
		must.Succeed(t, a.AddUser(ctx, "root", "pw"), a.AddUser(ctx, "dev", "pw"), a.AddRole(ctx, "guest"),
			a.AddRole(ctx, "dev"), a.GrantRole(ctx, "dev", client.Grants{Read: []string{"/*"}}),
			a.GrantUser(ctx, "dev", []string{"dev"}))
		must.Succeed(t, a.EnableAuth(ctx))
	}
	return s
}

// trial is one job under one mishap. The command reaches the server through a proxy, which lets the
// mishap strike at an exact request.
type trial struct {
	*testing.T
	stage
	job
	mishap
	v3 bool
	id string

	dir            string // the command's working directory
	vars           map[string]string
	root           keyspace.Space
	proxy          *httptest.Server
	process        chan *os.Process // has the command once it has started
	stdout, stderr bytes.Buffer

	struck, interrupted, replaced atomic.Bool
}

func (tr *trial) expand(text string) string {
	return os.Expand(text, func(name string) string { return tr.vars[name] })
}

func (tr *trial) put(space keyspace.Space, name, value string) {
	must.Return(tr)(space.Set(tr.Context(), tr.expand("$D/"+name), tr.expand(value), client.SetOptions{Dir: value == ""}))
}

func (tr *trial) writeFile(name, text string) {
	must.Succeed(tr, os.WriteFile(filepath.Join(tr.dir, name), []byte(text), 0o600))
}

func (tr *trial) setUp() {
	tr.dir, tr.root = tr.TempDir(), clitest.SpaceOf(tr.T, tr.server, tr.v3, "root")
	tr.vars = map[string]string{"D": "/" + tr.id, "N": tr.id, "V": cmp.Or(tr.value, "text")}
	a, ctx := account.RegistryOf(tr.root), tr.Context()
	switch tr.about {
	case keys:
		tr.fill(tr.root)
	case v3Keys:
		tr.fill(tr.root)
		tr.fill(clitest.SpaceOf(tr.T, tr.server, true, "root"))
	case accounts:
		must.Succeed(tr, a.AddUser(ctx, tr.id, "pw"), a.GrantUser(ctx, tr.id, []string{"dev"}),
			a.AddRole(ctx, tr.id), a.GrantRole(ctx, tr.id, client.Grants{Read: []string{"/a"}}))
	case settings:
		tr.Cleanup(func() { _ = a.EnableAuth(context.WithoutCancel(ctx)) }) // v2 refuses if passwords are on
	case members:
		tr.vars["P"], tr.vars["L"] = "http://"+server.FreeAddr(tr), "http://"+server.FreeAddr(tr)
	}
	tr.writeFile("job", "cat >output")
	tr.writeFile("last-job", "printf ran >output; kill -INT $PPID")
	if tr.prepare != nil {
		tr.prepare(tr)
	}
}

func (tr *trial) fill(space keyspace.Space) {
	tr.put(space, "src/a", "$V")
	tr.put(space, "src/sub/b", "b")
	tr.put(space, "old/x", "x")
	if !space.Flat() {
		tr.put(space, "empty", "")
	}
	if tr.hidden {
		tr.put(space, "src/sub/_h", "h")
	}
	if tr.login == "dev:pw" { // enough to begin most jobs, and to finish few
		some := client.Grants{Write: strings.Fields(tr.expand("$D/dst* $D/src/sub* $D/old/a"))}
		must.Succeed(tr, account.RegistryOf(space).GrantRole(tr.Context(), "dev", some))
	}
}

// saving writes a command's output to the file "saved".
func saving(line string) func(*trial) {
	return func(tr *trial) {
		tr.writeFile("saved", clitest.Run(tr.T, tr.server, fmt.Sprintf("-u root:pw --v3=%t %s", tr.v3, tr.expand(line))))
	}
}

func (tr *trial) removeValue() {
	r, err := tr.root.Delete(tr.Context(), tr.expand("$D/src/a"), client.DeleteOptions{})
	must.Succeed(tr, err)
	tr.vars["I"] = fmt.Sprint(r.Node.ModifiedIndex)
}

func (tr *trial) disableAuth() {
	must.Succeed(tr, account.RegistryOf(tr.root).DisableAuth(tr.Context()))
}

func (tr *trial) addLearner() {
	cluster := pb.NewClusterClient(clitest.SpaceOf(tr.T, tr.server, true, "root").(*keyspace.V3))
	r, err := cluster.MemberAdd(tr.Context(), &pb.MemberAddRequest{PeerURLs: []string{tr.vars["L"]}, IsLearner: true})
	must.Succeed(tr, err)
	tr.vars["I"] = fmt.Sprintf("%x", r.Member.ID)
}

// command gives the server in the flag's oldest spelling, and an address without a server in a variable.
func (tr *trial) command() *exec.Cmd {
	line := fmt.Sprintf("--no-sync --peers $S -u %s --v3=%t %s", cmp.Or(tr.login, "root:pw"), tr.v3, tr.line)
	stdin := tr.stdin
	if tr.login == "root" {
		if stdin == "$V" && !strings.Contains(tr.line, " -- ") { // a value would take all of standard input
			line, stdin = line+" $V", ""
		}
		prompts := 1
		if strings.Contains(tr.line, "$S") { // each cluster may have its own password
			prompts = 2
		}
		stdin = strings.Repeat("pw\n", prompts) + stdin
	}
	cmd := exec.CommandContext(server.Context(tr), server.Build(tr), strings.Fields(tr.expand(line))...)
	cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = tr.dir, strings.NewReader(tr.expand(stdin)), &tr.stdout, &tr.stderr
	cmd.Env = append(os.Environ(), "PANDO_ENDPOINTS=unix://nobody", "TMPDIR="+tr.dir, "VISUAL=printf ! >>")
	return cmd
}

// execute returns the command's exit status, or -1 if Ctrl-C has ended it.
func (tr *trial) execute() int {
	tr.process = make(chan *os.Process, 1)
	tr.proxy = httptest.NewUnstartedServer(tr)
	tr.proxy.Config.Protocols = new(http.Protocols)
	tr.proxy.Config.Protocols.SetHTTP1(true)
	tr.proxy.Config.Protocols.SetUnencryptedHTTP2(true)
	tr.proxy.Start()
	defer tr.proxy.Close()
	tr.vars["S"] = tr.proxy.URL
	cmd := tr.command()
	must.Succeed(tr, cmd.Start())
	tr.process <- cmd.Process
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	if tr.endless {
		server.Until(tr, "the command sees a change", func() bool {
			tr.put(clitest.SpaceOf(tr.T, tr.serving(), tr.v3, "root"), "src/a", "$V")
			return len(ended) > 0
		})
	}
	tr.Logf("%v\n%s", <-ended, &tr.stderr)
	if cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() == syscall.SIGKILL {
		tr.Fatal("the command hangs")
	}
	return cmd.ProcessState.ExitCode()
}

func (tr *trial) serving() *server.Server {
	if tr.replaced.Load() {
		return tr.blank
	}
	return tr.server
}

const anyWrite = `^(PUT|POST|DELETE) /v2/|^POST .*/(txn|Txn|\w+(Add|Delete|Role|Permission|Password|able))$`

func (tr *trial) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	hit := tr.strike != nil && regexp.MustCompile(cmp.Or(tr.at, anyWrite)).MatchString(r.Method+" "+r.RequestURI)
	if hit && tr.struck.CompareAndSwap(false, true) {
		tr.strike(tr, r)
		panic(http.ErrAbortHandler)
	}
	tr.forward(w, r, nil)
}

func (tr *trial) forward(w http.ResponseWriter, r *http.Request, onResponse func(*http.Response) error) {
	to, _ := url.Parse(tr.serving().Endpoint)
	transport := &http.Transport{Protocols: new(http.Protocols), DisableKeepAlives: true, DisableCompression: true}
	transport.Protocols.SetHTTP1(r.ProtoMajor == 1)
	transport.Protocols.SetUnencryptedHTTP2(r.ProtoMajor == 2)
	proxy := httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(to) }, Transport: transport, ModifyResponse: onResponse,
		ErrorLog:     log.New(io.Discard, "", 0),
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
	}
	proxy.ServeHTTP(w, r)
}

func (tr *trial) interrupt(r *http.Request) {
	tr.interrupted.Store(true)
	_ = (<-tr.process).Signal(os.Interrupt)   // a command that has ended fails the checks
	if !strings.HasPrefix(tr.line, "elect") { // which waits for its release
		_, _ = io.Copy(io.Discard, r.Body) // only then is a closed connection noticed
		<-r.Context().Done()
	}
}

func (tr *trial) loseResponse(r *http.Request) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	tr.forward(httptest.NewRecorder(), r.WithContext(ctx), func(*http.Response) error {
		cancel() // or the proxy would wait for the end of a stream
		return io.EOF
	})
}

// dropConnections is what a client sees of a quick restart. mirror_test.go kills real servers.
func (tr *trial) dropConnections(*http.Request) { tr.proxy.CloseClientConnections() }

func (tr *trial) replaceServer(r *http.Request) {
	tr.replaced.Store(true)
	tr.dropConnections(r)
}

func (tr *trial) observe(s *server.Server) facts {
	space, ctx, all := clitest.SpaceOf(tr.T, s, tr.v3 || tr.about == v3Keys, "root"), tr.Context(), facts{}
	v2 := clitest.SpaceOf(tr.T, s, false, "root").(*keyspace.V2)
	switch tr.about {
	case keys, v3Keys:
		tr.observeKeys(space, all)
		tr.observeFiles(all)
	case accounts:
		for _, suffix := range []string{"", "-new"} {
			if u, err := account.RegistryOf(space).User(ctx, tr.id+suffix); err == nil {
				all["user"+suffix] = "[" + strings.Join(u.Roles, ",") + "]"
			}
			if r, err := account.RegistryOf(space).Role(ctx, tr.id+suffix); err == nil {
				all["role"+suffix] = "[" + strings.Join(r.Permissions.KV.Read, ",") + "]"
			}
		}
		_, err := clitest.SpaceOf(tr.T, s, tr.v3, tr.id).Get(ctx, "/none", client.GetOptions{})
		if client.IsCode(err, client.CodeKeyNotFound) {
			all["access"] = "granted"
		}
	case settings:
		shares, err := v2.Shares(ctx)
		enabled, authErr := account.RegistryOf(space).AuthEnabled(ctx)
		must.Succeed(tr, err, authErr)
		all["shared"], all["auth"] = fmt.Sprint(len(shares) > 0), fmt.Sprint(enabled)
	case members:
		list, err := v2.Members(ctx)
		must.Succeed(tr, err)
		for _, m := range list {
			all[m.PeerURLs[0]] = "member"
		}
	}
	return all
}

func (tr *trial) observeKeys(space keyspace.Space, all facts) {
	o := keyspace.ReadOptions{GetOptions: client.GetOptions{Recursive: true, Quorum: true, Hidden: true}}
	l, err := space.Read(tr.Context(), tr.vars["D"], o)
	if client.IsCode(err, client.CodeKeyNotFound) {
		return
	}
	must.Succeed(tr, err)
	for n, err := range l.Sorted {
		must.Succeed(tr, err)
		switch name := strings.TrimPrefix(n.Key, tr.expand("$D/")); {
		case keyspace.Expires(n):
			all[name] = "expiring"
		case !n.Dir:
			all[name] = n.Value
		case name == "empty", name == "new", name == "src/a": // other directories come and go with their keys
			all[name] = "directory"
		}
	}
}

func (tr *trial) observeFiles(all facts) {
	if text, err := os.ReadFile(filepath.Join(tr.dir, "output")); err == nil {
		all["job"] = string(text)
	}
	if tr.offline {
		if _, status := server.TryPando(tr, "inspect", filepath.Join(tr.dir, "restored")); status == 0 {
			all["restored"] = "true"
		}
		if _, err := os.Stat(filepath.Join(tr.dir, "next-start")); err == nil {
			all["ordered"] = "true"
		}
	}
	if tr.line == "backup -" {
		isValue := func(key string) bool { return key == tr.expand("$D/src/a") }
		found, _, err := backup.ReadKeys(clitest.Saved(tr.T, tr.stdout.String()), false, isValue)
		if len(found) == 1 {
			all["backup"] = found[0].Value
		} else if err == nil && tr.replaced.Load() { // a whole backup of the empty server
			all["backup"] = tr.vars["V"]
		}
	}
}
