package docs

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"pando/internal/system"
	"pando/test/harness/manual"
	"pando/test/harness/need"
	"pando/test/harness/netns"
	"pando/test/harness/server"
)

// host is one of the machines of docs/reference/static-cluster.md, with its service pando, its /var/lib and its /etc/default.
type host struct {
	t    *testing.T
	name string
	dir  string
	unit string // the command line that the service starts
	run  *exec.Cmd
	log  string // file with the output of the service
}

// network gives the loopback interface all the addresses that begin with 10, so that each host has its own.
func network(t *testing.T) {
	t.Helper()
	netns.AddAddress(t, [4]byte{10, 0, 0, 1})
}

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

// start starts the service.
func (h *host) start() {
	h.t.Helper()
	log, err := os.Create(filepath.Join(h.t.TempDir(), "log"))
	if err != nil {
		h.t.Fatal(err)
	}
	defer log.Close()
	cmd := exec.Command("bash", "-c", "exec "+filepath.Dir(server.Build(h.t))+"/"+h.here(h.unit))
	cmd.Stdout, cmd.Stderr = log, log
	cmd.Env = []string{"HOME=" + h.dir}
	if variables, err := os.ReadFile(h.settings()); err == nil {
		cmd.Env = append(cmd.Env, strings.Fields(string(variables))...)
	}
	system.SignalOrphan(cmd, syscall.SIGKILL)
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

// stop ends the service by a signal, or waits until it ends by itself, and returns how it ended.
func (h *host) stop(sig os.Signal) error {
	if sig != nil {
		_ = h.run.Process.Signal(sig) // it may have ended
	}
	err := h.run.Wait()
	h.run = nil
	return err
}

// ended wants the service to have ended with status 0 or in that way.
func (h *host) ended(how error, orSo string) {
	h.t.Helper()
	if how != nil && how.Error() != orSo {
		h.t.Errorf("a service has ended: %v", how)
	}
}

// serves waits until the service answers.
func (h *host) serves() {
	h.t.Helper()
	url := "http://10.0.0." + strings.TrimPrefix(h.name, "node") + ":2379/v2/keys/?quorum=true"
	server.AwaitAnswer(h.t, url, http.StatusOK, "")
}

var (
	id = regexp.MustCompile(`\b[0-9a-f]{13,16}\b`)
	// count is of entries: what a member that is stopped has not heard yet is a matter of milliseconds.
	count  = regexp.MustCompile(`"entries not known to be committed": \d+`)
	moment = regexp.MustCompile(`(?m)^\S+ \S+ (INFO|WARN|ERROR) `)
)

// session runs the commands of the page, whose prompts name the host, in the order in which they stand there.
type session struct {
	t     *testing.T
	hosts map[string]*host
	ids   map[string]string // of members, by what stands in the page
}

// do runs one command and compares what it prints with what stands there.
func (s *session) do(name, command, want string) {
	s.t.Helper()
	h := s.hosts[name]
	if h == nil {
		h = &host{t: s.t, name: name, dir: s.t.TempDir()}
		s.hosts[name] = h
	}
	for there, real := range s.ids {
		command = strings.ReplaceAll(command, there, real)
	}
	got := ""
	switch verb, _, _ := strings.Cut(command, " "); {
	case verb == "pando":
		h.unit = command
		h.start()
		h.serves()
	case command == "systemctl stop pando":
		h.ended(h.stop(syscall.SIGTERM), "signal: terminated")
	case command == "systemctl start pando":
		h.start()
	case command == "systemctl restart pando":
		h.ended(h.stop(syscall.SIGTERM), "signal: terminated")
		h.start()
		h.serves()
	case verb == "journalctl" && strings.Contains(command, "forced a new"):
		h.serves()
		got = s.logged(h, "WARN forced a new")
	case verb == "journalctl":
		h.ended(h.stop(nil), "") // it was removed
		text := strings.Split(strings.TrimSpace(s.logged(h, "")), "\n")
		got = strings.Join(text[max(0, len(text)-2):], "\n")
	default:
		if verb == "mv" && h.run != nil {
			h.ended(h.stop(nil), "") // it was removed
		}
		if strings.Contains(command, "PANDO_FORCE_NEW_CLUSTER=true") {
			s.lose(h)
		}
		out, err := exec.Command("bash", "-c", h.here(command)).CombinedOutput()
		if err != nil {
			s.t.Errorf("%s$ %s\n%v", name, command, err)
		}
		got = string(out)
	}
	s.compare(name, command, strings.TrimSpace(got), strings.TrimSpace(want))
}

// lose kills the services of all hosts but one.
func (s *session) lose(survivor *host) {
	s.t.Helper()
	for _, h := range s.hosts {
		if h != survivor && h.run != nil {
			h.ended(h.stop(syscall.SIGKILL), "signal: killed")
		}
	}
}

// logged are the lines of a service's log that begin so, without their times.
func (s *session) logged(h *host, begin string) string {
	s.t.Helper()
	text, err := os.ReadFile(h.log)
	if err != nil {
		s.t.Fatal(err)
	}
	var lines []string
	for _, line := range strings.Split(moment.ReplaceAllString(string(text), "$1 "), "\n") {
		if strings.HasPrefix(line, begin) {
			lines = append(lines, line)
		}
	}
	return strings.Join(lines, "\n")
}

// compare learns the ids of members: each run has others.
func (s *session) compare(name, command, got, want string) {
	s.t.Helper()
	same := func(text string) string { return count.ReplaceAllString(id.ReplaceAllString(text, "ID"), "COUNT") }
	if same(got) != same(want) {
		s.t.Fatalf("%s$ %s\ngot  %s\nwant %s", name, command, got, want)
	}
	real := id.FindAllString(got, -1)
	for i, there := range id.FindAllString(want, -1) {
		s.ids[there] = real[i]
	}
}

// TestClustering follows docs/reference/static-cluster.md from the beginning to the end. That cluster then
// gets the upgrade of docs/install.md, and loses most members as in docs/clustering.md.
func TestClustering(t *testing.T) {
	need.Long(t)
	need.Test(t, need.Program("curl"))
	network(t)
	s := &session{t: t, hosts: map[string]*host{}, ids: map[string]string{}}
	own, initial, _ := strings.Cut(manual.Block(t, "static-cluster"), "--initial-cluster ")
	for _, n := range []string{"1", "2", "3"} {
		h := &host{t: t, name: "node" + n, dir: t.TempDir()}
		h.unit = strings.NewReplacer("node1", h.name, "10.0.0.1", "10.0.0."+n).Replace(own) + "--initial-cluster " + initial
		s.hosts[h.name] = h
		h.start()
	}
	for _, h := range s.hosts {
		h.serves()
	}
	for _, step := range manual.Session(t, "change-members", "upgrade-binary", "lone-survivor") {
		chain := strings.Split(step.Command, " && ")
		for _, command := range chain[:len(chain)-1] {
			s.do(step.Machine, command, "")
		}
		s.do(step.Machine, chain[len(chain)-1], step.Output)
	}
}
