//go:build long

package machines

import (
	"slices"
	"strings"
	"testing"

	"pando/test/harness/server"
)

const clientV3 = "ETCDCTL_API=3 etcdctl "

// fails runs scripts that have to fail.
func (m *machine) fails(scripts ...string) {
	m.t.Helper()
	for _, script := range scripts {
		if out, err := m.Try("export ETCDCTL_DIAL_TIMEOUT=1s ETCDCTL_COMMAND_TIMEOUT=1s; " + script); err == nil {
			m.t.Errorf("%s has succeeded: %s", script, out)
		}
	}
}

func TestClientFindsItsMember(t *testing.T) {
	_, a, b, _ := threeMachines(t)
	a.Env = slices.Concat(a.Env, server.PatientClient, server.PatientEtcdctl)
	a.start("--init")
	a.write("/first")
	a.Run("pando get /first; etcdctl get /first; pando get --v3 /first; pando backup copy; pando health; pando cluster-health")
	a.Run(clientV3 + "put k v; " + clientV3 + "get /first --keys-only -wfields; " + clientV3 + "snapshot save copy.db; " + clientV3 + "version")
	for _, lock := range []string{"pando lock /l -- env", clientV3 + "lock l -- env"} {
		if out := a.Run(lock); strings.Contains(out, "root.key") {
			t.Errorf("%s passes root's key on:\n%s", lock, out)
		}
	}

	// A command that names a server or a user gets nothing from the directory.
	const url = "https://127.0.0.1:2379"
	a.fails("pando -C "+url+" ls", "pando ls --endpoints ''", "PANDO_ENDPOINTS= pando ls", "pando -u app:x ls",
		"pando ls --cacert a.etcd/pki/ca.crt", "pando diff / https://"+a.Address+":2379/",
		"PANDO_LISTEN_CLIENT_URLS=http://127.0.0.1:9 pando health",
		clientV3+"get a --endpoints="+url, clientV3+"get a --user app:x", "PANDO_ENDPOINTS=b:2379 "+clientV3+"get a")

	// A copy of the directory does not lead to the machine that it came from.
	b.Run("mkdir b.etcd; cp -r " + a.Disk + "/a.etcd/pki b.etcd")
	b.fails("pando ls", "PANDO_DATA_DIR=b.etcd pando ls")

	stop(a)
	a.start("--init", "--listen-client-urls", "https://"+a.Address+":2379")
	a.Await("pando get /first", "kept")
}

func TestClientStaysWithTheDefaultAddress(t *testing.T) {
	_, a, _, _ := threeMachines(t)
	a.start("--init", "--listen-client-urls", "https://127.0.0.1:3379", "--listen-peer-urls", "https://127.0.0.1:3380")
	a.Await(asRoot+"pando set /who secure", "secure")
	a.Await("PANDO_DATA_DIR=a.etcd pando get /who", "secure")
	a.fails("pando ls", clientV3+"get a") // the server that they mean may be restarting
	a.Await("pando ls 2>&1 || true", "For the member at https://127.0.0.1:3379")

	a.Launch("pando", "--data-dir", "other")
	a.Await("pando set /who plain", "plain")
	a.Await("PANDO_DATA_DIR=a.etcd pando get /who", "plain")
	a.Await(asRoot+"pando get /who", "secure")
}
