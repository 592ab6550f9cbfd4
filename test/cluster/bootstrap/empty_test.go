//go:build long

package bootstrap

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

// founders returns the options of members that list each other in --initial-cluster.
func founders(t *testing.T, names string, args ...string) []server.Options {
	var all []server.Options
	var list []string
	for name := range strings.FieldsSeq(names) {
		o := server.Options{Name: name, Dir: t.TempDir() + "/data", Client: server.FreeAddr(t), Peer: server.FreeAddr(t)}
		all, list = append(all, o), append(list, name+"=http://"+o.Peer)
	}
	for i := range all {
		all[i].Bootstrap = []string{"--initial-cluster", strings.Join(list, ",")}
		all[i].Args = slices.Clip(args)
	}
	return all
}

func launchAll(t *testing.T, all ...server.Options) (running []*server.Server) {
	for _, o := range all {
		running = append(running, server.Launch(t, o))
	}
	return running
}

// startAll starts members that have to become one cluster.
func startAll(t *testing.T, all ...server.Options) []*server.Server {
	t.Helper()
	running := launchAll(t, all...)
	server.AwaitReady(t, running...)
	oneCluster(t, running...)
	return running
}

func killAll(running []*server.Server) {
	for _, s := range running {
		s.Kill()
	}
}

// awaitBackup returns the newest scheduled backup of a member, once there is one.
func awaitBackup(t *testing.T, dir, name string) string {
	t.Helper()
	var files []string
	server.Until(t, "a backup of "+name, func() bool {
		files, _ = filepath.Glob(filepath.Join(dir, "pando-*Z-"+name+"-*.snap")) // the pattern is valid
		return len(files) > 0
	})
	return files[len(files)-1]
}

// launchIn starts a server in a working directory, without --data-dir.
func launchIn(t *testing.T, dir string, args ...string) *server.Server {
	cmd := exec.Command(server.Build(t), append(args, "--listen-client-urls", "http://"+server.FreeAddr(t))...)
	cmd.Dir = dir
	return server.LaunchCommand(t, fmt.Sprint(args), cmd)
}

func TestNewMembersFoundNoSecondCluster(t *testing.T) {
	t.Parallel()
	all := founders(t, "a b c")
	all[0].Bootstrap = nil
	a := startAll(t, all[0])[0]
	for _, added := range launchAll(t, all[1:]...) {
		added.Exits(t, 1, a.Peer+" already serves another cluster", "member add", "--repair")
	}

	b := all[1]
	server.Pando(t, "--endpoints", a.Endpoint, "member", "add", "b", "http://"+b.Peer)
	b.Bootstrap = []string{"--initial-cluster", "a=" + a.Peer + ",b=http://" + b.Peer, "--initial-cluster-state", "existing"}
	oneCluster(t, a, server.Start(t, b))
}

func TestEmptiedMembersOfARestoredClusterExit(t *testing.T) {
	t.Parallel()
	file := t.TempDir() + "/backup.snap"
	server.Pando(t, "--endpoints", startAll(t, founders(t, "old")...)[0].Endpoint, "backup", file)
	all := founders(t, "a b c")
	for _, o := range all {
		server.Pando(t, "restore", file, "--data-dir", o.Dir)
	}
	running := startAll(t, all...)
	killAll(running[1:])
	all[1].Dir, all[2].Dir = "", ""
	for _, emptied := range launchAll(t, all[1:]...) {
		emptied.Exits(t, 1, running[0].Peer+" already serves another cluster")
	}
}

func TestClusterDoesNotBeginBesideItsBackups(t *testing.T) {
	t.Parallel()
	for _, flag := range []string{"--repair=false", "--repair"} {
		t.Run(flag, func(t *testing.T) {
			backups := t.TempDir() + "/backups"
			all := founders(t, "a b c", "--backup-dir", backups, "--backup-every=100ms", flag)
			running := startAll(t, all...)
			for i, o := range all {
				awaitBackup(t, backups, o.Name)
				all[i].Dir = t.TempDir() + "/data"
			}
			killAll(running)

			// With --repair, a member waits for a peer that has exited, so each gets its turn.
			running = launchAll(t, all...)
			refused := map[string]bool{}
			server.Until(t, "each member has exited", func() bool {
				for i, s := range running {
					if s.Running() || len(refused) == len(all) {
						continue
					}
					s.Exits(t, 1, "its last scheduled backup is "+backups)
					refused[all[i].Name] = true
					running[i] = server.Launch(t, all[i])
				}
				return len(refused) == len(all)
			})
			killAll(running)

			must.Succeed(t, os.Rename(backups, backups+".old"))
			startAll(t, all...)
		})
	}
}

func TestSingleServerWithRepairWaitsBesideItsBackups(t *testing.T) {
	t.Parallel()
	backups := t.TempDir()
	o := founders(t, "a", "--backup-dir", backups, "--backup-every=10ms", "--request-timeout=500ms", "--repair")[0]
	s := server.Start(t, o)
	server.Eventually(t, "a write", func() error {
		_, err := server.FetchOK(http.DefaultClient, "PUT", s.Endpoint+"/v2/keys/k?value=kept", "")
		return err
	})
	server.AwaitRound(t, s.Endpoint, "pando_backup_last_success_timestamp_seconds")
	must.Succeed(t, s.Stop())
	newest, before := awaitBackup(t, backups, "a"), server.Checksums(t, backups)

	o.Dir = t.TempDir() + "/data"
	for range 2 { // a restart does not end the wait
		s = server.Launch(t, o)
		s.AwaitLog(t, "serves no keys", newest)
		for _, path := range []string{"/v2/keys/k", "/v2/snapshot", "/health"} {
			status, text, err := server.Fetch(http.DefaultClient, "GET", s.Endpoint+path, "")
			if err != nil || status < http.StatusInternalServerError {
				t.Errorf("%s: got %d %.200q, %v", path, status, text, err)
			}
		}
		must.Succeed(t, s.Stop())
	}
	for _, flag := range []string{"--repair=false", "--force-new-cluster"} {
		changed := o
		changed.Args = append(o.Args, flag)
		server.Launch(t, changed).Exits(t, 1, newest)
	}
	if after := server.Checksums(t, backups); fmt.Sprint(after) != fmt.Sprint(before) {
		t.Errorf("the backups were %v, and are %v", before, after)
	}

	must.Succeed(t, os.Rename(o.Dir, o.Dir+".old"))
	server.Pando(t, "restore", newest, "--data-dir", o.Dir)
	server.AwaitAnswer(t, server.Start(t, o).Endpoint+"/v2/keys/k", http.StatusOK, "kept")
}

// A service takes each ID only once, so a member that had registered could not follow its advice.
func TestRefusedFounderDoesNotRegister(t *testing.T) {
	t.Parallel()
	s, backups := startService(t), t.TempDir()
	earlier := startAll(t, founders(t, "a", "--backup-dir", backups, "--backup-every=10ms")...)
	awaitBackup(t, backups, "a")
	killAll(earlier)
	node(t, "a", s.token(t, "new", "1"), "--backup-dir", backups).Exits(t, 1, backups)
	if got := s.registered(t, "new"); len(got) > 0 {
		t.Errorf("it has registered: %v", got)
	}
}

func TestRenamedServerDoesNotBeginBesideItsData(t *testing.T) {
	t.Parallel()
	home, peer := t.TempDir(), "--listen-peer-urls=http://"+server.FreeAddr(t)
	s := launchIn(t, home, peer)
	server.AwaitReady(t, s)
	server.Put(t, s.Endpoint, "/k", "kept")
	must.Succeed(t, s.Stop())
	for _, flag := range []string{"--repair=false", "--repair"} {
		launchIn(t, home, peer, "--name=node1", flag).Exits(t, 1, "default.etcd has a member's data", "--data-dir")
	}
	s = launchIn(t, home, peer, "--name=node1", "--data-dir=default.etcd")
	server.AwaitReady(t, s)
	server.AwaitAnswer(t, s.Endpoint+"/v2/keys/k", http.StatusOK, "kept")
}

// The servers with port 0 all have the same ID.
func TestSeveralServersStartInOneFolder(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	for i, peer := range []string{server.FreeAddr(t), server.FreeAddr(t), "127.0.0.1:0", "127.0.0.1:0"} {
		server.AwaitReady(t, launchIn(t, home, fmt.Sprint("--name=test", i), "--listen-peer-urls=http://"+peer))
	}
}

// A container's name and peer URL follow from its host name, and its volumes have a predecessor's files.
func TestContainerWithANewHostNameStarts(t *testing.T) {
	t.Parallel()
	home, backups := t.TempDir(), t.TempDir()
	start := func(host string) *server.Server {
		s := launchIn(t, home, "--name", host, "--listen-peer-urls=http://"+server.FreeAddr(t), "--backup-dir", backups)
		server.AwaitReady(t, s)
		return s
	}
	old := start("3f2a9c")
	file := awaitBackup(t, backups, "3f2a9c")
	old.Kill()
	start("b71e04").Said(t, file+" is a backup of an earlier one")
}

func TestFoundersStartBesideAStranger(t *testing.T) {
	t.Parallel()
	all := founders(t, "a b c")
	elsewhere := "http://" + server.FreeAddr(t)
	server.Start(t, server.Options{
		Name: "stranger", Peer: all[2].Peer,
		Bootstrap: []string{"--initial-cluster", "stranger=" + elsewhere, "--initial-advertise-peer-urls", elsewhere},
	})
	startAll(t, all[:2]...)
}

// The others have served, and have written their backups to the same directory.
func TestLateFounderStarts(t *testing.T) {
	t.Parallel()
	backups := t.TempDir()
	all := founders(t, "a b c", "--backup-dir", backups)
	running := startAll(t, all[:2]...)
	awaitBackup(t, backups, "a")
	oneCluster(t, append(running, server.Start(t, all[2]))...)
}

// The chart gives each pod --repair and the whole list. Each pod here is up before the next one starts.
func TestPodsStartInAnyOrder(t *testing.T) {
	t.Parallel()
	for _, order := range [][]int{{0, 1, 2}, {2, 1, 0}, {1, 2, 0}} {
		all := founders(t, "pando-0 pando-1 pando-2", "--repair", "--backup-dir", t.TempDir())
		var running []*server.Server
		for _, i := range order {
			pod := server.Launch(t, all[i])
			server.AwaitAnswer(t, pod.Endpoint+"/livez", http.StatusOK, "")
			running = append(running, pod)
		}
		server.AwaitReady(t, running...)
		oneCluster(t, running...)
		killAll(running)
	}
}
