package hosts

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"pando/test/harness/server"
	"pando/test/harness/timing"
)

const systemPath = "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// idle ends the script of a first process that only keeps the namespaces alive.
const idle = "echo ready; exec sleep infinity"

// bare is the first process of a host without services. $1 is a directory for its system files, $2
// its disk, $3 where that is mounted, and $4 Pando. It hides the real machine's name server and member.
const bare = `cd "$1"
ln -s "$4" pando; ln -s "$4" etcdctl
echo 127.0.0.1 localhost >hosts; mount --bind hosts /etc/hosts
: >resolv.conf; [ ! -e /etc/resolv.conf ] || mount --bind resolv.conf /etc/resolv.conf
[ ! -d /var/lib/pando ] || mount -t tmpfs none /var/lib/pando
mount --bind "$2" "$3"; cd "$3"
` + idle

// Host is a machine on a Network.
type Host struct {
	Name    string
	Address string   // of eth0; "" while it has none
	Disk    string   // the working directory, as the test sees it. On all hosts it has one other path
	Env     []string // all variables of the commands to come

	network      *Network
	first        *server.Server // keeps the namespaces alive
	ownProcesses bool           // it has a PID namespace
	port         string         // the router's end of eth0
	within       []string       // the command that leads on into a Machine's container
}

// Add starts a host at a new address. Its PATH has the binary under test as pando and etcdctl.
func (n *Network) Add(name string) *Host {
	n.t.Helper()
	h, system := &Host{Name: name, Disk: n.t.TempDir()}, n.t.TempDir()
	n.start(h, system+":"+systemPath, bare, system, h.Disk, n.home, server.Build(n.t))
	return h
}

// Boot starts a host whose process 1 is a script, so all its processes end with the test. The script
// mounts its own files, changes to the working directory, prints "ready" and goes on running.
func (n *Network) Boot(name, script string, args ...string) *Host {
	n.t.Helper()
	h := &Host{Name: name, ownProcesses: true}
	n.start(h, systemPath, "mount -t proc proc /proc\n"+script, args...)
	return h
}

func (n *Network) start(h *Host, path, script string, args ...string) {
	n.t.Helper()
	h.network, h.Env = n, []string{"PATH=" + path, "LC_ALL=C.UTF-8"}
	h.boot(script, args...)
	h.port = h.plug("eth0")
	h.SetAddress(n.NewAddress())
	n.hosts = append(n.hosts, h)
}

// boot starts the first process in new namespaces, and waits until it is ready.
func (h *Host) boot(script string, args ...string) {
	t := h.network.t
	t.Helper()
	script = "mount --make-rprivate /; ip link set lo up; hostname " + h.Name + "\n" + script
	cmd := exec.Command("sh", append([]string{"-ec", script, "sh"}, args...)...)
	cmd.Env, cmd.Dir = h.Env, "/"
	cmd.SysProcAttr = newNamespaces(h.ownProcesses)
	h.first = server.LaunchCommand(t, "the first process of "+h.Name, cmd)
	server.Until(t, h.Name+" to boot", func() bool { return strings.Contains(h.first.Log(), "\n") })
	if said := h.first.Log(); said != "ready\n" {
		t.Fatalf("%s does not boot: %s", h.Name, said)
	}
}

// Rename changes the host name.
func (h *Host) Rename(name string) {
	h.Run("hostname " + name)
	h.Name = name
}

// Clone starts a host at a new address, with this host's name and a copy of its disk and volumes.
func (h *Host) Clone() *Host {
	twin := h.network.Add(h.Name)
	twin.Run(fmt.Sprintf("cp -a '%s/.' .", h.Path("")))
	return twin
}

// EmptyDisk removes everything from the working directory.
func (h *Host) EmptyDisk() { h.Run(fmt.Sprintf("find '%s' -mindepth 1 -delete", h.Disk)) }

func (h *Host) command(ctx context.Context, args ...string) *exec.Cmd {
	enter := []string{"--target", fmt.Sprint(h.first.PID()), "--net", "--mount", "--uts", "--ipc", "--wd"}
	if h.ownProcesses {
		enter = append(enter, "--pid")
	}
	cmd := exec.CommandContext(ctx, "nsenter", slices.Concat(enter, h.within, args)...)
	cmd.Env = h.Env
	return cmd
}

// Launch starts a server and waits for nothing. On a host that was started by Boot it gets no
// signal, not even at the end of the test, unless it is set to die with its parent.
func (h *Host) Launch(program string, args ...string) *server.Server {
	h.network.t.Helper()
	title := fmt.Sprintf("%s at %s, with %.30q,", h.Name, h.Address, args)
	cmd := h.command(context.Background(), append([]string{program}, args...)...)
	return server.LaunchCommand(h.network.t, title, cmd)
}

// Try runs a script as root in the working directory, and returns its standard output.
func (h *Host) Try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(h.network.t.Context(), server.Patience)
	defer cancel()
	var complaints strings.Builder
	cmd := h.command(ctx, "sh", "-ec", script)
	cmd.Stderr, cmd.WaitDelay = &complaints, time.Second
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s# %s: %w\n%s%s", h.Name, script, err, out, &complaints)
	}
	return strings.TrimSpace(string(out)), err
}

// Run is Try for a script that has to succeed.
func (h *Host) Run(script string) string {
	h.network.t.Helper()
	out, err := h.Try(script)
	if err != nil {
		h.network.t.Fatal(err)
	}
	return out
}

// Await repeats a script until it succeeds and prints a text. It returns all that was printed then.
func (h *Host) Await(script, want string) (out string) {
	h.network.t.Helper()
	server.Eventually(h.network.t, h.Name+"# "+script, func() (err error) {
		if out, err = h.Try(script); err == nil && !strings.Contains(out, want) {
			err = fmt.Errorf("%q is not in %q", want, out)
		}
		if err != nil {
			timing.Hold(200 * time.Millisecond) // processes are expensive
		}
		return err
	})
	return out
}
