package cli

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
	"pando/test/harness/timing"
)

// logPipe is a named pipe that a server logs to. The test reads it only when it wants to.
type logPipe struct {
	path     string
	fd       int    // the test's end, which never blocks
	redirect string // such as "2>", by which a shell gives the pipe to the server; "" if flags name the pipe
	flags    []string
	text     []byte // read so far
}

func newFIFO(t *testing.T) string {
	path := filepath.Join(t.TempDir(), "log")
	must.Succeed(t, syscall.Mkfifo(path, 0o600))
	return path
}

func openLogPipe(t *testing.T, path, redirect string, flags ...string) *logPipe {
	fd, err := syscall.Open(path, syscall.O_RDWR|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	must.Succeed(t, err)
	p := &logPipe{path: path, fd: fd, redirect: redirect, flags: flags}
	t.Cleanup(p.close)
	return p
}

func (p *logPipe) close() {
	_ = syscall.Close(p.fd)
	p.fd = -1
}

// fill leaves no room for a single byte.
func (p *logPipe) fill() {
	for _, size := range []int{4096, 1} {
		for err := error(nil); err == nil; {
			_, err = syscall.Write(p.fd, make([]byte, size))
		}
	}
}

// await reads until the server has written a text, and returns all that the server has written.
func (p *logPipe) await(t *testing.T, text string) (log string) {
	t.Helper()
	buffer := make([]byte, 64<<10)
	server.Until(t, "the line "+text, func() bool {
		for {
			n, _ := syscall.Read(p.fd, buffer)
			if n <= 0 {
				break
			}
			p.text = append(p.text, buffer[:n]...)
		}
		log = strings.ReplaceAll(string(p.text), "\x00", "")
		return strings.Contains(log, text)
	})
	return log
}

// launch starts a server that logs to the pipe.
func (p *logPipe) launch(t *testing.T, o server.Options) *server.Server {
	if o.Peer == "" {
		o.Peer = server.FreeAddr(t)
	}
	if o.Dir == "" {
		o.Dir = filepath.Join(t.TempDir(), "data")
	}
	o.Client = server.FreeAddr(t)
	script := `exec "$@"`
	if p.redirect != "" {
		script += " " + p.redirect + `"$0"`
	}
	args := slices.Concat([]string{"-c", script, p.path, server.Build(t)}, o.Flags(), p.flags)
	s := server.LaunchCommand(t, "a server with a pipe for its log", exec.Command("sh", args...))
	s.Endpoint, s.Peer, s.Dir = "http://"+o.Client, "http://"+o.Peer, o.Dir
	return s
}

// startAndBlock starts a server, and then fills the pipe.
func (p *logPipe) startAndBlock(t *testing.T, o server.Options) *server.Server {
	s := p.launch(t, o)
	p.await(t, "ready: clients connect")
	p.fill()
	return s
}

// withEachOutput runs a test for each kind of output. All but stderr are long tests.
func withEachOutput(t *testing.T, test func(*testing.T, *logPipe)) {
	t.Parallel()
	for _, kind := range []string{"stderr", "stdout", "journal", "file", "rotated"} {
		t.Run(kind, func(t *testing.T) {
			if kind != "stderr" {
				need.Long(t)
			}
			t.Parallel()
			switch path := newFIFO(t); kind {
			case "stderr":
				test(t, openLogPipe(t, path, "2>"))
			case "stdout":
				test(t, openLogPipe(t, path, ">", "--log-outputs=stdout"))
			case "journal":
				test(t, openLogPipe(t, path, "2>", "--log-outputs=systemd/journal"))
			case "file":
				test(t, openLogPipe(t, path, "", "--log-outputs", path))
			case "rotated":
				test(t, openLogPipe(t, path, "", "--log-outputs", path, "--enable-log-rotation"))
			}
		})
	}
}

// The expiry of a key that was being refreshed is logged.
func TestKeysExpireWhileTheLogIsBlocked(t *testing.T) {
	withEachOutput(t, func(t *testing.T, p *logPipe) {
		s := p.startAndBlock(t, server.Options{})
		for _, holder := range []string{"a", "b"} {
			for _, ttl := range []string{"1000", "1000", "1"} {
				server.Do(t, s.Endpoint, "PUT", "/v2/keys/leader", "value", holder, "ttl", ttl)
			}
			server.AwaitAnswer(t, s.Endpoint+"/v2/keys/leader", http.StatusNotFound, "Key not found")
		}
		p.await(t, "a key that was being refreshed has expired")
	})
}

func TestLeasesExpireWhileTheLogIsBlocked(t *testing.T) {
	need.Long(t)
	withEachOutput(t, func(t *testing.T, p *logPipe) {
		s := p.startAndBlock(t, server.Options{Args: []string{"--election-timeout=500"}})
		c := content.Connect(t, s.Endpoint)
		for _, holder := range []string{"a", "b"} {
			timing.Outrun(t, time.Second, func(timer *timing.Timer) error {
				lease, err := c.Grant(server.Context(t), timer.Seconds())
				must.Succeed(t, err)
				if _, err := c.Put(server.Context(t), "leader", holder, clientv3.WithLease(lease.ID)); err != nil {
					return err
				}
				_, err = c.KeepAliveOnce(server.Context(t), lease.ID)
				return err
			})
			server.Until(t, "the expiry of the lease of "+holder, func() bool {
				got, err := c.Get(server.Context(t), "leader")
				return err == nil && got.Count == 0
			})
		}
		p.await(t, "a lease that was being refreshed has expired")
	})
}

func TestFollowerWithABlockedLogHelpsToElectALeader(t *testing.T) {
	need.Long(t)
	withEachOutput(t, func(t *testing.T, p *logPipe) {
		peers := []string{server.FreeAddr(t), server.FreeAddr(t), server.FreeAddr(t)}
		members := fmt.Sprintf("m0=http://%s,m1=http://%s,m2=http://%s", peers[0], peers[1], peers[2])
		options := func(i int, args ...string) server.Options {
			return server.Options{Name: fmt.Sprint("m", i), Peer: peers[i], Bootstrap: []string{"--initial-cluster", members}, Args: args}
		}
		others := []*server.Server{server.Launch(t, options(0)), server.Launch(t, options(1))}
		server.AwaitReady(t, others...) // so one of these two leads
		p.startAndBlock(t, options(2))
		if !strings.Contains(server.Get(t, others[0].Endpoint+"/v2/stats/self"), "StateLeader") {
			slices.Reverse(others)
		}
		others[0].Kill()
		server.Eventually(t, "a write", func() error {
			_, err := server.FetchOK(http.DefaultClient, "PUT", others[1].Endpoint+"/v2/keys/k?value=v", "")
			return err
		})
	})
}

func TestSnapshotsAreWrittenWhileTheLogIsBlocked(t *testing.T) {
	withEachOutput(t, func(t *testing.T, p *logPipe) {
		s := p.startAndBlock(t, server.Options{Args: []string{"--snapshot-count=5"}})
		seen := map[string]bool{}
		server.Until(t, "the third snapshot", func() bool {
			server.Put(t, s.Endpoint, "/k", "v")
			names, _ := filepath.Glob(filepath.Join(s.Dir, "member", "snap", "*.snap"))
			for _, name := range names {
				seen[name] = true
			}
			return len(seen) >= 3
		})
		p.await(t, "snapshot written")
	})
}

func TestMemberAndProxyStopWhileTheLogIsBlocked(t *testing.T) {
	withEachOutput(t, func(t *testing.T, p *logPipe) {
		member := p.launch(t, server.Options{})
		server.AwaitReady(t, member)
		p.fill()
		proxy := p.launch(t, server.Proxy("default="+member.Peer))
		server.AwaitReady(t, proxy)
		server.Put(t, proxy.Endpoint, "/k", "v")
		must.Succeed(t, proxy.Stop())
		must.Succeed(t, member.Stop())
	})
}

// At the level panic, the reason goes to stderr without the logger.
func TestRefusedStartExitsWhileTheLogIsBlocked(t *testing.T) {
	withEachOutput(t, func(t *testing.T, p *logPipe) {
		p.fill()
		for _, level := range []string{"info", "panic"} {
			p.launch(t, server.Options{Dir: os.DevNull, Args: []string{"--log-level", level}}).Exits(t, 1)
		}
	})
}

func TestLogPipeMayGetItsReaderLateAndLoseIt(t *testing.T) {
	t.Parallel()
	path := newFIFO(t)
	s := server.Start(t, server.Options{Client: server.FreeAddr(t), Args: []string{"--log-outputs", path}})
	p := openLogPipe(t, path, "")
	if log := p.await(t, "ready: clients connect"); !strings.Contains(log, "starting Pando") {
		t.Errorf("the first lines are lost:\n%s", log)
	}
	p.close()
	server.Until(t, "the loss of the reader", func() bool { // a process that another test is starting has a copy
		file, err := os.OpenFile(path, os.O_WRONLY|syscall.O_NONBLOCK, 0)
		file.Close()
		return errors.Is(err, syscall.ENXIO)
	})
	must.Succeed(t, s.Stop())
	if log := s.Log(); strings.Count(log, "\n") != 1 || !strings.Contains(log, "broken pipe") {
		t.Errorf("stderr does not report the closed pipe in one line:\n%s", log)
	}
}

func TestServerOutlivesTheReaderOfItsStderr(t *testing.T) {
	t.Parallel()
	p := openLogPipe(t, newFIFO(t), "2>")
	s := p.startAndBlock(t, server.Options{})
	p.close()
	server.Put(t, s.Endpoint, "/k", "v")
	must.Succeed(t, s.Stop())
}
