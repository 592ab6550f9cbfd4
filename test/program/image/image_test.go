//go:build long

package image

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"pando/test/harness/certs"
	sh "pando/test/harness/containers"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestMain(m *testing.M) {
	os.Exit(sh.Run(m, need.Program("docker-compose", "/usr/lib/podman/netavark", "/usr/lib/podman/aardvark-dns", "iptables", "curl")))
}

// run starts a container with no more rights than the manual asks for.
func run(t *testing.T, name, options string, args ...string) {
	t.Helper()
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(sh.Try("podman logs --tail 40 " + name + " 2>&1"))
		}
		sh.Must(t, "podman rm --force --ignore --time 0 "+name)
	})
	sh.Must(t, fmt.Sprintf("podman run --detach --replace --read-only --cap-drop=ALL --security-opt=no-new-privileges --name %s %s %s %s",
		name, options, sh.Image, strings.Join(args, " ")))
}

// in begins a command in a container. Its etcdctl is that of v3.
func in(name string) string {
	patient := strings.Join(server.PatientClient, " -e ") + " -e " + strings.Join(server.PatientEtcdctl, " -e ")
	return "podman exec -e ETCDCTL_API=3 -e " + patient + " " + name + " "
}

// awaitHealthy runs the image's health check. podman repeats it only under systemd.
func awaitHealthy(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		sh.Await(t, "podman healthcheck run "+name)
	}
}

func write(t *testing.T, name string) {
	t.Helper()
	sh.Await(t, in(name)+"pando set /a kept", "kept")
	sh.Await(t, in(name)+"etcdctl put b kept", "OK")
}

func holds(t *testing.T, name string) {
	t.Helper()
	awaitHealthy(t, name)
	sh.Await(t, in(name)+"pando get --quorum /a", "kept")
	sh.Await(t, in(name)+"etcdctl get b", "kept")
}

func TestClientsInTheContainer(t *testing.T) {
	for name, c := range map[string]struct{ options, args string }{
		"plain":    {},
		"variable": {options: "-e PANDO_INIT=true"},
		"flags":    {args: "--init --listen-client-urls https://0.0.0.0:3379"},
	} {
		t.Run(name, func(t *testing.T) {
			options := c.options + " -v " + name + ":/data"
			run(t, name, options, c.args)
			awaitHealthy(t, name)
			write(t, name)
			sh.Must(t, "podman exec "+name+" etcdctl --total-timeout 1m --timeout 1m ls", "/a")
			sh.Must(t, in(name)+"pando backup /data/copy")
			sh.Must(t, "podman stop --time 60 "+name+"; podman inspect --format 'status {{.State.ExitCode}}' "+name, "status 0")
			run(t, name, options, c.args)
			holds(t, name)
		})
	}
}

func TestEtcdVariablesOutrankTheImage(t *testing.T) {
	ca, dir := certs.NewAuthority(t, "ca"), t.TempDir()
	pair := ca.Sign(t, certs.Leaf{Name: "member"})
	sh.Must(t, fmt.Sprintf("cd %s; cp %s ca; cp %s cert; cp %s key; chown -R 65532 .", dir, ca.File, pair.Cert, pair.Key))
	run(t, "etcd", "-p 2379:2379 -v "+dir+":/etcd -e ETCD_DATA_DIR=/etcd/data -e ETCD_LISTEN_CLIENT_URLS=https://0.0.0.0:2379 "+
		"-e ETCD_CERT_FILE=/etcd/cert -e ETCD_KEY_FILE=/etcd/key -e ETCD_TRUSTED_CA_FILE=/etcd/ca -e ETCD_CLIENT_CERT_AUTH=true")
	awaitHealthy(t, "etcd")
	put := "cd " + dir + "; curl -fsS -XPUT -d value=1 --cacert ca "
	sh.Must(t, put+"https://127.0.0.1:2379/v2/keys/a --cert cert --key key; ls data/member", `"set"`, "wal")
	sh.Fails(t, put+"https://127.0.0.1:2379/v2/keys/a")
	sh.Fails(t, put+"http://127.0.0.1:2379/v2/keys/a")
}

func TestLargeValuesInLittleMemory(t *testing.T) {
	run(t, "small", "-p 2379:2379 --memory 64m --memory-swap 64m")
	awaitHealthy(t, "small")
	for range 1000 {
		server.Put(t, "http://127.0.0.1:2379", "/a", strings.Repeat("x", 100_000))
	}
}

func TestMembersSayThatTheyHaveMoved(t *testing.T) {
	start := func(name, address, setting string) {
		run(t, name, fmt.Sprintf("--hostname %[1]s -v %[1]s:/data --ip 10.88.0.%s -e %s", name, address, setting))
	}
	start("m1", "101", "PANDO_INIT=true")
	join := "PANDO_JOIN=" + sh.Await(t, in("m1")+"pando token")
	start("m2", "102", join)
	start("m3", "103", join)
	for _, name := range []string{"m1", "m2", "m3"} {
		sh.Await(t, in(name)+"etcdctl member list | grep -c 'false$'", "3") // all vote
	}
	write(t, "m3")
	sh.Must(t, "podman kill m1 m2 m3; podman rm --force m1 m2 m3")
	start("m1", "111", "PANDO_INIT=true")
	start("m2", "112", join)
	start("m3", "113", join)
	sh.Await(t, "podman logs m1 2>&1", "has moved from https://10.88.0.101:2380")

	sh.Must(t, "podman rm --force --time 0 m1 m2 m3")
	start("m1", "102", "PANDO_INIT=true") // with swapped addresses they find each other
	start("m2", "103", join)
	start("m3", "101", join)
	holds(t, "m1")
}
