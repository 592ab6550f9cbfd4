//go:build long

package service

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/cluster/sick"
	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// The service manager hears when the server is ready and when it stops, at a path and at an abstract address.
func TestReadiness(t *testing.T) {
	for name, at := range map[string]string{
		"path":     filepath.Join(t.TempDir(), "notify"),
		"abstract": fmt.Sprintf("@pando-test-%d", os.Getpid()),
	} {
		t.Run(name, func(t *testing.T) {
			manager := listenForNotes(t, at)
			o := patientStop(t)
			o.Env = append(o.Env, "NOTIFY_SOCKET="+at)
			s := server.Launch(t, o)
			manager.hears(t, "READY=1")
			server.AwaitReady(t, s)
			write := halfRequest(t, s) // which the stop waits for
			s.Signal(syscall.SIGTERM)
			manager.hears(t, "STOPPING=1")
			if strings.Contains(s.Log(), stopped) {
				t.Error("told after the end")
			}
			write.send(t, restOfRequest)
			ended(t, s, -1, syscall.SIGTERM)
		})
	}
}

// A start that fails never says that it is ready; and a manager that does not listen is not missed.
func TestNotReady(t *testing.T) {
	at := filepath.Join(t.TempDir(), "notify")
	manager := listenForNotes(t, at)
	first := server.Start(t, server.Options{Env: []string{"NOTIFY_SOCKET=" + at + "-of-nobody"}})
	first.AwaitLog(t, "cannot notify the service manager")
	second := server.Launch(t, server.Options{Dir: first.Dir, Env: []string{"NOTIFY_SOCKET=" + at}}) // it is in use
	ended(t, second, 1, 0)
	third := server.Launch(t, server.Options{Env: []string{"NOTIFY_SOCKET=" + at}})
	manager.hears(t, "READY=1") // the only one
	third.Signal(syscall.SIGTERM)
	manager.hears(t, "STOPPING=1")
}

// The unit has no timeout, so `systemctl start` would hang for as long as the server waits for its peers.
func TestReadinessOfAServerThatWaitsBesideItsBackups(t *testing.T) {
	at, backups := filepath.Join(t.TempDir(), "notify"), t.TempDir()
	o := server.Options{Args: []string{"--repair", "--backup-dir", backups, "--backup-every=10ms"}}
	earlier := server.Start(t, o)
	server.AwaitRound(t, earlier.Endpoint, "pando_backup_last_success_timestamp_seconds")
	earlier.Kill()

	manager := listenForNotes(t, at)
	o.Env = []string{"NOTIFY_SOCKET=" + at}
	server.Launch(t, o).AwaitLog(t, "serves no keys")
	manager.hears(t, "READY=1")
}

// A rolling restart must not continue while a member is behind. A new cluster's first member must not block it.
func TestReadinessOfAMemberThatIsBehind(t *testing.T) {
	need.Long(t)
	at := filepath.Join(t.TempDir(), "notify")
	manager := listenForNotes(t, at)
	c := cluster.New(t, cluster.Options{Size: 3})
	m := c.Members()[0]
	m.Env = []string{"NOTIFY_SOCKET=" + at}
	m.Launch()
	manager.hears(t, "READY=1")
	for _, other := range c.Without(m) {
		other.Start()
	}
	c.AwaitReady(m)
	sick.Patient{Member: m, T: t, Cluster: c}.FallBehind()
	manager.hears(t, "STOPPING=1")
	for range 6 { // seconds, which is longer than a member waits without a leader
		manager.hears(t, moreTime)
	}
	c.Heal()
	manager.hears(t, "READY=1")
	c.Members()[1].Stop()
	c.Members()[2].MustPut("/after", "1")
}

// A member that cannot store the leader's snapshot must not hold up `systemctl restart` for ever.
func TestReadinessWithoutRoomForASnapshot(t *testing.T) {
	need.Long(t)
	at := filepath.Join(t.TempDir(), "notify")
	manager := listenForNotes(t, at)
	disk := server.SmallDisk(t, "100m")
	c := cluster.New(t, cluster.Options{Size: 3, Args: []string{"--snapshot-count", "5"}})
	m := c.Members()[0]
	m.Dir = filepath.Join(disk, "data")
	c.StartAll()
	m.Stop()
	for i := range 16 {
		c.Members()[1].MustPut(fmt.Sprint("/large", i), strings.Repeat("v", 1<<20))
	}
	for _, other := range c.Without(m) { // after a restart, they lack the entries before their snapshots
		other.Stop()
		other.Start()
	}
	spare := filepath.Join(disk, "spare") // enough for the log
	must.Succeed(t, os.WriteFile(spare, make([]byte, 12<<20), 0o600))
	server.FillDisk(t, disk)
	must.Succeed(t, os.Remove(spare))
	m.Env = []string{"NOTIFY_SOCKET=" + at}
	m.Launch()
	m.AwaitLog("receiving a snapshot")
	manager.hears(t, "READY=1")
}

type notes struct{ *net.UnixConn }

func listenForNotes(t *testing.T, at string) notes {
	t.Helper()
	c, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: at, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return notes{c}
}

const moreTime = "EXTEND_TIMEOUT_USEC=30000000"

// hears fails the test unless the next note is the one that is wanted. Any start may ask for more time.
func (n notes) hears(t *testing.T, want string) {
	t.Helper()
	must.Succeed(t, n.SetReadDeadline(time.Now().Add(server.Patience)))
	b := make([]byte, 1<<10)
	for {
		size, err := n.Read(b)
		got := string(b[:size])
		if got == want {
			return
		}
		if got != moreTime {
			t.Fatalf("%q, %v; want %q", got, err, want)
		}
	}
}

const unit = "../../../docs/pando.service"

// systemd accepts every line of the unit.
func TestUnit(t *testing.T) {
	need.Test(t, need.Program("systemd-analyze"))
	text, err := os.ReadFile(unit)
	if err != nil {
		t.Fatal(err)
	}
	const program = "ExecStart=/usr/local/bin/pando "
	if !strings.Contains(string(text), program) {
		t.Fatal("the unit does not start what this test knows")
	}
	here := strings.Replace(string(text), program, "ExecStart="+server.Build(t)+" ", 1)
	file := filepath.Join(t.TempDir(), "pando.service")
	if err := os.WriteFile(file, []byte(here), 0o600); err != nil {
		t.Fatal(err)
	}
	// A complaint is a line about a file; it does not always end with a status.
	out, err := exec.Command("systemd-analyze", "verify", "--man=no", file).CombinedOutput()
	if err != nil || strings.Contains(string(out), "pando.service") {
		t.Errorf("%v: %s", err, out)
	}
}

// The documents quote how exposed the service is.
func TestExposure(t *testing.T) {
	need.Test(t, need.Program("systemd-analyze"))
	out := must.Run(t, "systemd-analyze", "security", "--offline=yes", "--no-pager", unit)
	figure := regexp.MustCompile(`exposure level for pando.service: [0-9.]+`).FindString(out)
	if figure == "" || !strings.Contains(manual.Block(t, "unit-exposure"), figure) {
		t.Errorf("the manual does not have the figure of:\n%s", out)
	}
}
