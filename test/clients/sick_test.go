//go:build long

package clients

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/certs"
	"pando/test/harness/cluster"
	"pando/test/harness/cluster/sick"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// ward is a cluster of three whose first member falls sick.
type ward struct {
	sick.Patient
	healthy *cluster.Member
	scheme  string
	urls    []string // as advertised; the sick member's is the first
	ca      string
	index   uint64 // of the last write to /known
	writes  int
	onlyV3  bool // of the current ailment
}

// caller is a row of the table in docs/clients.md.
type caller struct {
	name  string
	tries int  // more than one if it chooses a member by chance
	v3    bool // it is not asked to watch
	// command returns the command line for one write, read or watch.
	command func(operation, key string) []string
	// failsWrites are the ailments that the manual lists as failing its writes.
	failsWrites []string
}

// TestOneSickMember lets each client write, read and watch beside each kind of sick member.
func TestOneSickMember(t *testing.T) {
	need.Test(t, need.Node())
	t.Parallel()
	for _, scheme := range []string{"http", "https"} {
		t.Run(scheme, func(t *testing.T) {
			t.Parallel()
			w := newWard(t, scheme)
			all := w.clients()
			for _, ailment := range sick.Ailments {
				w.Recover()
				w.CheckStatus(nil)
				w.index = w.MustPut("/known", "known").Node.ModifiedIndex
				ailment.Begin(w.Patient)
				w.onlyV3 = ailment.OnlyV3
				if !w.onlyV3 {
					w.try(ailment.Name+", just begun", all[0], "write")
					w.AwaitRefusal()
				}
				w.CheckStatus(func() error {
					_, err := w.Put("/shared/probe", "1")
					return err
				})
				for _, c := range all {
					w.tryAll(ailment.Name, c)
				}
			}
		})
	}
}

// If no member has room, python-etcd has to get the refusal, and must not go from member to member for ever.
func TestAllDisksAreFilled(t *testing.T) {
	t.Parallel()
	w := newWard(t, "http")
	w.MustPut("/shared/old", "1")
	for _, m := range w.Cluster.Members() {
		sick.Patient{Member: m, T: t, Cluster: w.Cluster}.FillDisk()
	}
	python := w.program("/usr/bin/python3", "python/failover.py", "python-etcd")
	out, _ := w.run(python("write", "/shared/new"))
	if !strings.Contains(out, "database space exceeded") {
		t.Errorf("python-etcd has not got the refusal: %s", out)
	}
	w.MustPut("/unshared", "1")
	server.Pando(t, "--endpoints", w.Endpoint, "rm", "/shared/old")
}

func newWard(t *testing.T, scheme string) *ward {
	c := sick.NewCluster(t)
	authority := certs.NewAuthority(t, "ward")
	pair := authority.Sign(t, certs.Leaf{})
	w := &ward{healthy: c.Members()[1], scheme: scheme, ca: authority.File}
	for i, m := range c.Members() {
		url := scheme + "://" + server.FreeAddr(t) // the harness keeps its own port, without TLS
		args := []string{"--listen-client-urls", m.Endpoint + "," + url, "--advertise-client-urls", url}
		if scheme == "https" {
			args = append(args, "--cert-file", pair.Cert, "--key-file", pair.Key)
		}
		if i == 0 {
			w.Patient = sick.Patient{Member: m, T: t, Cluster: c, Args: args}
		}
		w.urls = append(w.urls, url)
		m.Launch(args...)
	}
	c.AwaitReady(c.Members()...)
	server.RealEtcdctl(t, "3", "--endpoints", w.Endpoint, "put", "/known", "known")
	server.Pando(t, "--endpoints", w.Endpoint, "--no-sync", "share", "/shared")
	return w
}

func (w *ward) program(words ...string) func(string, string) []string {
	return func(operation, key string) []string {
		return slices.Concat(words, []string{operation, key, fmt.Sprint(w.index), w.ca}, w.urls)
	}
}

func (w *ward) run(words []string) (string, error) {
	ctx, cancel := context.WithTimeout(w.T.Context(), server.Patience)
	defer cancel()
	out, err := exec.CommandContext(ctx, words[0], words[1:]...).CombinedOutput()
	return string(out), err
}

func (w *ward) clients() []caller {
	notByGRPC := []string{"filled follower", "filled leader", "full log", "quarantined"}
	const python, script = "/usr/bin/python3", "python/failover.py"
	return []caller{
		{name: "pando", tries: 1, command: w.ctl(server.Build(w.T))},
		{name: "Patroni, etcd", tries: 1, command: w.program(python, script, "patroni-etcd")},
		{name: "Patroni, etcd3", tries: 1, v3: true, command: w.program(python, script, "patroni-etcd3")},
		{name: "python-etcd", tries: 1, command: w.program(python, script, "python-etcd")},
		{name: "Go client/v2", tries: 6, command: w.program(goProgram(w.T, "failover"))},
		{name: "node-etcd", tries: 2, command: w.program("node", "node/failover.js")},
		{name: "etcdctl v2", tries: 6, command: w.ctl("env", "ETCDCTL_API=2", "etcdctl")},
		{name: "etcdctl v3", tries: 6, v3: true, command: w.etcdctl3, failsWrites: notByGRPC},
		{name: "pando --v3", tries: 1, v3: true, command: w.ctl(server.Build(w.T), "--v3"), failsWrites: []string{"quarantined"}},
		{name: "--proxy on", tries: 1, command: w.curl(w.startProxy())},
		{name: "nginx", tries: 3, command: w.curl(w.startNginx())},
	}
}

func (w *ward) tryAll(ailment string, c caller) {
	for range c.tries {
		if !slices.Contains(c.failsWrites, ailment) {
			w.try(ailment, c, "write")
		}
		if w.onlyV3 { // the member serves reads as ever
			continue
		}
		w.try(ailment, c, "read")
		if !c.v3 {
			w.try(ailment, c, "watch")
		}
	}
}

// try makes one request. A write must be applied exactly once, and the other requests must see /known.
func (w *ward) try(ailment string, c caller, operation string) {
	key, want := "/known", "known"
	if operation == "write" {
		w.writes++
		key, want = fmt.Sprint("/written", w.writes), ""
	}
	if w.onlyV3 {
		key = "/shared" + key
	}
	out, err := w.run(c.command(operation, key))
	if err != nil || !strings.Contains(strings.ReplaceAll(out, key, ""), want) {
		w.T.Errorf("%s: %s: the %s has failed: %v\n%s", ailment, c.name, operation, err, out)
		return
	}
	if operation == "write" && !c.v3 {
		last, err := w.healthy.Get(key, "quorum", "true")
		must.Succeed(w.T, err)
		first, err := w.healthy.Get(key, "wait", "true", "waitIndex", fmt.Sprint(w.index))
		must.Succeed(w.T, err)
		if first.Node.ModifiedIndex != last.Node.ModifiedIndex {
			w.T.Errorf("%s: %s: the write was applied twice", ailment, c.name)
		}
	}
}

// ctl is for the commands of v2's etcdctl. Their timeouts allow for a busy machine, but end before a
// starting member gives up a request.
func (w *ward) ctl(program ...string) func(string, string) []string {
	return func(operation, key string) []string {
		flags := []string{"--endpoints", strings.Join(w.urls, ","), "--ca-file", w.ca, "--timeout", "5s", "--total-timeout", "30s"}
		return slices.Concat(program, flags, map[string][]string{
			"write": {"set", key, "v"}, "read": {"get", key}, "watch": {"watch", "--after-index", fmt.Sprint(w.index - 1), key},
		}[operation])
	}
}

func (w *ward) etcdctl3(operation, key string) []string {
	words := []string{"env", "ETCDCTL_API=3", "etcdctl", "--endpoints", strings.Join(w.urls, ","), "--command-timeout", "30s"}
	if w.scheme == "https" {
		words = append(words, "--cacert", w.ca)
	}
	return append(words, map[string][]string{"write": {"put", key, "v"}, "read": {"get", key}}[operation]...)
}

func (w *ward) curl(address string) func(string, string) []string {
	return func(operation, key string) []string {
		return append([]string{"curl", "-sS", "--fail-with-body", "http://" + address + "/v2/keys" + key}, map[string][]string{
			"write": {"-X", http.MethodPut, "-d", "value=v"}, "watch": {"-G", "-d", fmt.Sprint("wait=true&waitIndex=", w.index)},
		}[operation]...)
	}
}

func (w *ward) startProxy() (address string) {
	o := server.Proxy(w.Cluster.InitialCluster(), "--peer-trusted-ca-file", w.ca)
	o.Client = server.FreeAddr(w.T)
	server.Start(w.T, o)
	return o.Client
}

func (w *ward) startNginx() (address string) {
	address, dir := server.FreeAddr(w.T), w.T.TempDir()
	text := "daemon off; master_process off; pid pid; events {} http { access_log off; upstream pando {"
	for _, url := range w.urls {
		text += "server " + strings.TrimPrefix(url, w.scheme+"://") + " max_fails=0;"
	}
	text += "} server { listen " + address + "; location / { proxy_pass " + w.scheme + "://pando;" +
		"proxy_next_upstream error timeout http_503; } } }"
	file := filepath.Join(dir, "nginx.conf")
	must.Succeed(w.T, os.WriteFile(file, []byte(text), 0o600))
	server.LaunchCommand(w.T, "nginx", exec.Command("nginx", "-p", dir, "-e", "stderr", "-c", file))
	server.AwaitAnswer(w.T, "http://"+address+"/version", http.StatusOK, "")
	return address
}
