package docs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"pando/internal/host/syscalls"
	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/netns"
	"pando/test/harness/server"
)

// host is one of the machines of docs/clustering.md, with its service pando, its /var/lib and its /etc/default.
type host struct {
	t    *testing.T
	name string
	dir  string
	unit string // the command line that the service starts
	run  *exec.Cmd
	log  string // file with the output of the service
}

// newHost returns the machine nodeN, which has the address 10.0.0.N.
func newHost(t *testing.T, name string) *host {
	h := &host{t: t, name: name, dir: t.TempDir()}
	must.Succeed(t, os.WriteFile(h.settings(), nil, 0o600), os.Mkdir(h.programs(), 0o700))
	for _, program := range []string{"pando", "etcdctl"} {
		must.Succeed(t, os.Symlink(server.Build(t), filepath.Join(h.programs(), program)))
	}
	return h
}

func (h *host) address() string { return "10.0.0." + strings.TrimPrefix(h.name, "node") }

// here turns a command of a host into one of this machine.
func (h *host) here(command string) string {
	number := strings.TrimPrefix(h.name, "node")
	return strings.NewReplacer(
		"/var/lib/pando", filepath.Join(h.dir, "lib"),
		"/etc/default/pando", h.settings(),
		"/usr/local/bin/pando", filepath.Join(h.dir, "pando"),
		"pando health", server.Build(h.t)+" health --listen-client-urls http://127.0.0."+number+":2379",
		"new/pando", server.Build(h.t),
		"http://127.0.0.1:", "http://127.0.0."+number+":",
	).Replace(command)
}

// settings is the file with the service's variables.
func (h *host) settings() string { return filepath.Join(h.dir, "settings") }

// programs is the first directory in the host's PATH.
func (h *host) programs() string { return filepath.Join(h.dir, "bin") }

// start starts the service.
func (h *host) start() {
	h.t.Helper()
	log, err := os.Create(filepath.Join(h.t.TempDir(), "log"))
	if err != nil {
		h.t.Fatal(err)
	}
	defer log.Close()
	cmd := exec.Command("bash", "-c", "exec "+h.programs()+"/"+h.here(h.unit))
	cmd.Stdout, cmd.Stderr = log, log
	cmd.Env = append(strings.Fields(string(must.Read(h.t, h.settings()))), "HOME="+h.dir)
	syscalls.SignalOrphan(cmd, syscall.SIGKILL)
	if err := cmd.Start(); err != nil {
		h.t.Fatal(err)
	}
	h.run, h.log = cmd, log.Name()
	h.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // it may have been waited for already
		if text, err := os.ReadFile(log.Name()); h.t.Failed() && err == nil {
			h.t.Logf("%s wrote\n%s", h.name, text)
		}
	})
}

// stop sends the service a signal, and waits for its end. It must not have failed, although it may have ended before.
func (h *host) stop(sig syscall.Signal) {
	h.t.Helper()
	if h.run == nil {
		return
	}
	_ = h.run.Process.Signal(sig) // it may have ended
	if err := h.run.Wait(); err != nil && err.Error() != "signal: "+sig.String() {
		h.t.Errorf("the service of %s has ended: %v", h.name, err)
	}
	h.run = nil
}

// shell runs a command in root's shell, in which pando talks to this host's member.
func (h *host) shell(command string) (string, error) {
	login := "export ETCDCTL_ENDPOINTS=http://" + h.address() + ":2379\n"
	if _, err := os.Stat(h.here("/var/lib/pando/pki")); err == nil {
		login = `export PANDO_DATA_DIR=/var/lib/pando; eval "$(pando env)"` + "\n"
	}
	cmd := exec.CommandContext(server.Context(h.t), "bash", "-c", h.here(login+command))
	cmd.Dir = h.dir
	cmd.Env = append([]string{"PATH=" + h.programs() + ":" + os.Getenv("PATH")}, server.PatientClient...)
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// await repeats a command until it prints want.
func (h *host) await(command, want string) {
	h.t.Helper()
	server.Eventually(h.t, h.name+"$ "+command, func() error {
		got, err := h.shell(command)
		if err == nil && got == want {
			return nil
		}
		return fmt.Errorf("got %q and the error %v, want %q", got, err, want)
	})
}

// serves waits until the member has caught up with a quorum.
func (h *host) serves() {
	h.t.Helper()
	h.await("pando --no-sync ls --quorum / &>/dev/null", "")
}

var (
	id     = regexp.MustCompile(`\b[0-9a-f]{13,16}\b`)
	logEnd = regexp.MustCompile(`term (\d+), entry (\d+)`)
	// ordered is what `pando recover` and `pando rejoin` print. The pages leave it out.
	ordered = regexp.MustCompile(`the next start moves .*\nnext: .*`)
)

// session runs the commands of the page, whose prompts name the host, in the order in which they stand there.
type session struct {
	t      *testing.T
	hosts  map[string]*host
	actual map[string]string // member IDs and the token, by what the page has in their place
}

func newSession(t *testing.T) *session {
	netns.AddAddress(t, [4]byte{10, 0, 0, 1}) // and all other addresses that begin with 10
	return &session{t: t, hosts: map[string]*host{}, actual: map[string]string{}}
}

// host returns a machine by its name, and creates it if the name is new.
func (s *session) host(name string) *host {
	if s.hosts[name] == nil {
		s.hosts[name] = newHost(s.t, name)
	}
	return s.hosts[name]
}

// follow runs the blocks with these names.
func (s *session) follow(names ...string) {
	s.t.Helper()
	for _, step := range manual.Session(s.t, names...) {
		s.run(step)
	}
}

// run runs the commands of one prompt, and returns what they print. The page has to show the same.
func (s *session) run(step manual.Step) string {
	s.t.Helper()
	got := ""
	for command := range strings.SplitSeq(step.Command, " && ") {
		got += s.do(s.host(step.Machine), command)
	}
	s.compare(step, got)
	return got
}

// do runs one command, in systemd's place if necessary, and returns what it prints.
func (s *session) do(h *host, command string) string {
	s.t.Helper()
	for shown, actual := range s.actual {
		command = strings.ReplaceAll(command, shown, actual)
	}
	switch {
	case strings.HasPrefix(command, "pando --name"):
		h.unit = command
		fallthrough
	case command == "systemctl start pando":
		h.start()
		h.serves()
	case command == "systemctl stop pando":
		h.stop(syscall.SIGTERM)
	case strings.HasPrefix(command, "set_aside "):
		h.stop(syscall.SIGTERM)
		return s.do(h, "systemctl() { :; }\n"+manual.Block(s.t, "set-aside")+command)
	case command == "systemctl restart pando":
		s.do(h, "systemctl stop pando")
		s.do(h, "systemctl start pando")
	default:
		got, err := h.shell(command)
		if err != nil {
			s.t.Fatalf("%s$ %s\n%v\n%s", h.name, command, err, got)
		}
		return got
	}
	return ""
}

// compare checks the output of a step, and learns the token and the members' IDs, which differ in each run.
func (s *session) compare(step manual.Step, got string) {
	s.t.Helper()
	want := strings.TrimSpace(step.Output)
	if want == "TOKEN" {
		s.actual[want] = got
		return
	}
	masked := func(text string) string { return logEnd.ReplaceAllString(id.ReplaceAllString(text, "ID"), "END") }
	if masked(ordered.ReplaceAllString(got, "")) != masked(want) {
		s.t.Fatalf("%s$ %s\ngot  %s\nwant %s", step.Machine, step.Command, got, want)
	}
	actual := id.FindAllString(got, -1)
	for i, shown := range id.FindAllString(want, -1) {
		s.actual[shown] = actual[i]
	}
}

// startWithEtcdFlags starts the page's cluster with etcd's flags, but with n members.
func (s *session) startWithEtcdFlags(n int) {
	own, initial, _ := strings.Cut(strings.TrimSpace(manual.Block(s.t, "static-cluster")), "--initial-cluster ")
	for i := 4; i <= n; i++ {
		initial += fmt.Sprintf(",node%d=http://10.0.0.%[1]d:2380", i)
	}
	for i := 1; i <= n; i++ {
		h := s.host(fmt.Sprint("node", i))
		h.unit = strings.NewReplacer("node1", h.name, "10.0.0.1", h.address()).Replace(own) + "--initial-cluster " + initial
		h.start()
	}
	for _, h := range s.hosts {
		h.serves()
	}
}

// TestClustering changes the members of a cluster with etcd's flags, as docs/clustering.md shows. That cluster then
// gets the upgrade of docs/install.md.
func TestClustering(t *testing.T) {
	need.Long(t)
	s := newSession(t)
	s.startWithEtcdFlags(3)
	s.follow("change-members")

	// The --initial-cluster of node3 is now out of date.
	replaced := s.host("node3")
	s.do(replaced, "pando set /x 1")
	replaced.stop(syscall.SIGKILL)
	s.do(replaced, "rm -r /var/lib/pando")
	s.follow("repair-member")
	replaced.await("pando --no-sync get /x", "1")

	s.do(replaced, ": >/etc/default/pando")
	s.follow("replace-by-hand")
	replaced.await("pando --no-sync get /x", "1")
	replaced.await(countVoters, "4")

	s.follow("replace-by-url")
	replaced.await("pando --no-sync get /x", "1")
	replaced.await(countVoters, "4")

	s.follow("upgrade-binary")
}
