//go:build long

package clients

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// These clients start together with a new cluster. Each asks for the member list first, and believes it.

// withNewCluster runs a story on a cluster that has not started. A founder waits only 1.5 s for the
// other founders to connect, so a story that fails later than that is repeated.
func withNewCluster(t *testing.T, size int, story func(c *cluster.Cluster, first *cluster.Member) error) {
	server.Build(t)
	timing.Outrun(t, 1500*time.Millisecond, func(*timing.Timer) error {
		c := cluster.New(t, cluster.Options{Size: size, Direct: true, Args: []string{"--heartbeat-interval", "200"}})
		return story(c, c.Members()[0])
	})
}

// launch returns as soon as the first member accepts connections.
func launch(t *testing.T, c *cluster.Cluster) {
	c.LaunchAll()
	server.Eventually(t, "the client port", func() error {
		conn, err := net.Dial("tcp", strings.TrimPrefix(c.Members()[0].Endpoint, "http://"))
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

func TestEarlyPythonEtcdFailsOver(t *testing.T) {
	withNewCluster(t, 3, func(c *cluster.Cluster, first *cluster.Member) error {
		python := exec.Command("/usr/bin/python3", "python/early.py", first.Endpoint)
		var complaints bytes.Buffer
		python.Stderr = &complaints
		in, inErr := python.StdinPipe()
		out, outErr := python.StdoutPipe()
		must.Succeed(t, inErr, outErr, python.Start())
		writeAfter := func(event func()) {
			if _, err := fmt.Fscanln(out, new(string)); err == nil { // otherwise Wait reports the failure
				event()
				fmt.Fprintln(in)
			}
		}
		writeAfter(func() { launch(t, c) })
		writeAfter(func() {
			first.Kill()
			c.AwaitLeader(c.Without(first)...)
		})
		in.Close()
		if err := python.Wait(); err != nil {
			return fmt.Errorf("%w\n%s", err, &complaints)
		}
		return nil
	})
}

func TestEarlyEtcdctl(t *testing.T) {
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint("v2,size=", size), func(t *testing.T) {
			withNewCluster(t, size, func(c *cluster.Cluster, first *cluster.Member) error {
				return setEarly(t, c, first)
			})
		})
	}
	t.Run("v3", func(t *testing.T) {
		withNewCluster(t, 3, func(c *cluster.Cluster, first *cluster.Member) error {
			launch(t, c)
			return hasClientURLs(c, server.RealEtcdctl(t, "3", "--endpoints", first.Endpoint, "member", "list"))
		})
	})
}

// A proxy refuses requests until it knows a client URL, and then passes on a member's list.
func TestEarlyClientOfAProxy(t *testing.T) {
	withNewCluster(t, 3, func(c *cluster.Cluster, _ *cluster.Member) error {
		o := server.Proxy(c.InitialCluster())
		o.Client = server.FreeAddr(t)
		proxy := server.Launch(t, o)
		c.LaunchAll()
		var list string
		server.Eventually(t, "a member list", func() (err error) {
			list, err = server.FetchOK(http.DefaultClient, http.MethodGet, proxy.Endpoint+"/v2/machines", "")
			return err
		})
		return hasClientURLs(c, list)
	})
}

func hasClientURLs(c *cluster.Cluster, list string) error {
	for _, m := range c.Members() {
		if !strings.Contains(list, m.Endpoint) {
			return fmt.Errorf("the client URL of %v is missing: %q", m, list)
		}
	}
	return nil
}

// The directories that etcd restores have a member list without client URLs.
func TestEarlyEtcdctlAfterATakeover(t *testing.T) {
	etcd, file := server.Start(t, server.Options{Binary: "etcd"}), filepath.Join(t.TempDir(), "snapshot")
	server.RealEtcdctl(t, "3", "--endpoints", etcd.Endpoint, "snapshot", "save", file)
	etcd.Kill()
	withNewCluster(t, 3, func(c *cluster.Cluster, first *cluster.Member) error {
		for _, m := range c.Members() {
			server.RealEtcdctl(t, "3", "snapshot", "restore", file, "--name", m.Name, "--data-dir", m.Dir,
				"--initial-cluster", c.InitialCluster(), "--initial-advertise-peer-urls", m.PeerURL)
			m.Args = []string{"--enable-v2"}
		}
		return setEarly(t, c, first)
	})
}

func setEarly(t *testing.T, c *cluster.Cluster, first *cluster.Member) error {
	launch(t, c)
	out, status := ctl{t, first.Endpoint}.run("set", "/early", "1")
	if status != 0 {
		return fmt.Errorf("status %d: %s", status, out)
	}
	return nil
}
