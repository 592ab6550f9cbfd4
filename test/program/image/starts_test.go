//go:build long

package image

import (
	"regexp"
	"testing"

	sh "pando/test/harness/containers"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// importEtcd makes the image localhost/etcd. Like etcd's own image, it has no entry point.
func importEtcd(t *testing.T) {
	need.Test(t, need.Program("etcd", "etcdctl"))
	sh.Import(t, "localhost/etcd", map[string]string{"etcd": "etcd", "etcdctl": "etcdctl"}, "WORKDIR /var/lib/etcd")
}

// volume returns the option that mounts a new directory, after a script has run in that directory.
func volume(t *testing.T, at, script string) string {
	dir := t.TempDir()
	sh.Must(t, "cd "+dir+"; chmod 755 .; "+script)
	return " -v " + dir + ":" + at + " "
}

// leaveData runs a server of another image until it has stored the v3 key "old".
func leaveData(t *testing.T, command, value string) {
	t.Helper()
	sh.Must(t, "podman run --detach --replace --name old "+command)
	sh.Await(t, in("old")+"etcdctl put old "+value, "OK")
	sh.Must(t, "podman rm --force --time 60 old")
}

const (
	asBitnami   = "--user 1001:0 -e ETCD_DATA_DIR=/bitnami/etcd/data "
	onLocalhost = "ETCD_LISTEN_CLIENT_URLS=http://localhost:2379"
)

func TestAChangeOfTheImageAloneSaysWhatToAdd(t *testing.T) {
	importEtcd(t)
	advice := regexp.MustCompile(`(?:(ETCD_DATA_DIR)=|--data-dir to )(\S+), .*user: "(\S+)"`)
	// former has the defaults of the old image. The options and the command are the user's.
	for name, c := range map[string]struct{ at, former, options, command string }{
		"Bitnami":              {"/bitnami/etcd", asBitnami, "", "etcd"},
		"Bitnami and its user": {"/bitnami/etcd", asBitnami, "--user 1001:0", "etcd"},
		"etcd":                 {"/var/lib/etcd", "", "", "/usr/local/bin/etcd"},
		"an older etcd":        {"/a.etcd", "--workdir / ", "", "etcd -name a"},
		"a working directory":  {"/srv", "", "--workdir /srv", "etcd"},
		"a relative directory": {"/var/lib/etcd", "", "--user 0", "etcd --data-dir store"},
	} {
		t.Run(name, func(t *testing.T) {
			owner := "0"
			if c.former == asBitnami {
				owner = "1001"
			}
			options := c.options + volume(t, c.at, "chown "+owner+" .")
			leaveData(t, options+c.former+"localhost/etcd "+c.command, "of-etcd")
			refusal := sh.Fails(t, "podman run --rm --timeout 60 "+options+sh.Image+" "+c.command, "would start empty")
			found := advice.FindStringSubmatch(refusal)
			if found == nil {
				t.Fatal(refusal)
			}
			if found[1] != "" {
				options += "-e ETCD_DATA_DIR=" + found[2]
			} else {
				c.command += " --data-dir " + found[2]
			}
			options += " --user " + found[3] + " "
			if c.former != asBitnami {
				sh.Fails(t, "podman run --rm --timeout 60 "+options+sh.Image+" "+c.command, onLocalhost)
				options += "-e " + onLocalhost
			}
			run(t, "moved", options, c.command)
			awaitHealthy(t, "moved")
			sh.Await(t, in("moved")+"etcdctl get old", "of-etcd")
		})
	}
}

// These starts look like the refused starts, but leave no data behind by mistake.
func TestOrdinaryStartsBesideOtherVolumes(t *testing.T) {
	importEtcd(t)
	last := server.LastRelease(t)
	sh.Import(t, "localhost/last", map[string]string{"pando": last, "etcdctl": last})
	bitnami, etcd := volume(t, "/bitnami/etcd", "chown 1001 ."), volume(t, "/var/lib/etcd", "")
	own := volume(t, "/data", "chown 65532 .")
	leaveData(t, bitnami+asBitnami+"localhost/etcd etcd", "of-etcd")
	leaveData(t, etcd+"localhost/etcd etcd --data-dir store", "of-etcd")
	leaveData(t, own+bitnami+"--user 65532 -e PANDO_DATA_DIR=/data localhost/last pando", "of-pando")

	const unused = "the volume at /bitnami/etcd is not used"
	for name, c := range map[string]struct{ options, args, value, log string }{
		"the directory in a flag":      {bitnami + "--user 1001:0", "--data-dir /bitnami/etcd/data", "of-etcd", ""},
		"a member of the last release": {bitnami + own, "", "of-pando", unused},
		"an empty volume":              {volume(t, "/bitnami/etcd", ""), "", "", unused},
		"a working directory":          {etcd + "--user 0 --workdir /var/lib/etcd -e " + onLocalhost, "--data-dir store", "of-etcd", ""},
		"a chosen directory":           {bitnami + "-e PANDO_DATA_DIR=/data", "", "", ""},
		"private certificates":         {volume(t, "/var/lib/etcd", "touch ca.crt; chmod 700 ."), "", "", ""},
		"a flag that ends with etcd":   {volume(t, "/var/lib/etcd", "chown 65532 ."), "--data-dir=/var/lib/etcd", "", ""},
		"a command of Kubernetes":      {"--entrypoint etcd", "--name a", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, "ordinary", c.options, c.args)
			awaitHealthy(t, "ordinary")
			if got := sh.Await(t, in("ordinary")+"etcdctl get old --print-value-only"); got != c.value {
				t.Errorf("the key has the value %q", got)
			}
			sh.Must(t, "podman logs ordinary 2>&1", c.log)
		})
	}
}
