//go:build long

package packages

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"pando/config"
	"pando/test/harness/hosts"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// pack is the last step of release.sh for the binary under test: it saves compiling everything again.
const pack = `files=$(mktemp -d) && trap 'rm -r "$files"' EXIT
nfpm=$(grep -o 'github.com/goreleaser/nfpm[^ ]*' packaging/release.sh)
packaging/common.sh "$files" "$1" "$4" && gzip "$files/pando.1"
cp -r packaging "$files" && cp LICENSE "$files/copyright" && cp "$1" "$files/pando"
sed 's|/usr/local/bin/pando|/usr/bin/pando|' docs/pando.service >"$files/pando.service"
cd "$files" && ARCH=$3 VERSION=$4 go run "$nfpm" package --config packaging/nfpm.yaml --packager deb --target "$2"`

// sharedWithPackage returns a directory that everybody may read, with the .deb in it.
func sharedWithPackage(t *testing.T) string {
	need.Test(t, need.Root(), need.Program("dpkg"))
	dir := t.TempDir()
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	must.Run(t, "sh", "-ec", "cd "+root+"\n"+pack, "sh", server.Build(t), dir, runtime.GOARCH, config.Version)
	return dir
}

// example returns the first block of code after a heading of the manual, in a language or in none.
func example(t *testing.T, page, heading, language string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "docs", page))
	_, section, _ := strings.Cut(string(text), heading+"\n")
	_, block, _ := strings.Cut(section, "\n```"+language+"\n")
	block, _, found := strings.Cut(block, "```")
	if !found {
		t.Fatalf("%s has no example below %q: %v", page, heading, err)
	}
	return block
}

// prompted is a command of an example, with its machine and its output.
var prompted = regexp.MustCompile(`(?m)^([a-c])[#$] (.*)\n(?:(TOKEN|\d+)\n)?`)

// follow types the commands of an example. What stands for TOKEN replaces it in later commands.
func follow(t *testing.T, machines map[string]*hosts.Host, example string) {
	t.Helper()
	var token string
	for _, line := range prompted.FindAllStringSubmatch(example, -1) {
		got := machines[line[1]].Run(strings.ReplaceAll(line[2], "TOKEN", token))
		if want := line[3]; want == "TOKEN" {
			token = got
		} else if want != "" && got != want {
			t.Fatalf("%s: %q, want %q", line[2], got, want)
		}
	}
}

const (
	install = "dpkg --install pando_*.deb"
	asRoot  = `eval "$(pando env)"; `
)

// recordArguments has the programs by which a script hands on variables log their command lines.
const recordArguments = `mkdir /tmp/bin
for p in sh env xargs sed printf; do
	printf '#!/bin/sh\necho "$@" >>/tmp/arguments\nexec %s "$@"\n' "$(which $p)" >/tmp/bin/$p
done
chmod +x /tmp/bin/*; PATH=/tmp/bin:$PATH
`

// TestThreeMachines installs the package, and does what the manual says for a cluster and for Patroni
// on it. The cluster is then upgraded, and loses its first machine.
func TestThreeMachines(t *testing.T) {
	need.Test(t, need.Program("patroni"))
	machines := startMachines(t, sharedWithPackage(t), "a", "b", "c")
	a, b, c := machines["a"], machines["b"], machines["c"]
	for _, m := range machines {
		m.Run(install)
	}
	follow(t, machines, example(t, "clustering.md", "### With the package", ""))
	b.Run("! runuser -u nobody -- cat /etc/default/pando")
	b.Await("ls /var/lib/pando/backups", ".snap")

	follow(t, machines, example(t, "clustering.md", "## Certificates for programs", "console"))
	section := example(t, "clustering.md", "## Certificates for programs", "yaml")
	startPatroni(b, "two", section)
	startPatroni(c, "three", strings.Replace(section, "etcd:", "etcd3:", 1))
	const leaderV2, leaderV3 = "pando get /service/two/leader", "ETCDCTL_API=3 etcdctl get /service/three/leader"
	b.Await(asRoot+leaderV2, "db-b")
	b.Await(asRoot+leaderV3, "db-c")

	c.Run("echo PANDO_BACKUP_DIR=/var/backups/pando >>/etc/default/pando")
	c.Run(`echo "ETCD_REMARK=\"it's; exit 1\"" >>/etc/default/pando`)
	if out := c.Run(recordArguments + install); !strings.Contains(out, "restarted, and healthy") {
		t.Errorf("the upgrade says: %s", out)
	}
	if seen := c.Run("cat /tmp/arguments"); strings.Contains(seen, config.TokenPrefix) {
		t.Errorf("the token was in a command line: %s", seen)
	}
	c.Await("ls /var/backups/pando", ".snap")

	b.Await(asRoot+"ETCDCTL_API=3 etcdctl member list | grep -c 'false$'", "3") // all vote
	a.PowerOff()
	for m, scope := range map[*hosts.Host]string{b: "two", c: "three"} {
		m.Await("patronictl -c /etc/patroni/test.yml edit-config --force --pg work_mem=7MB "+scope, "")
		m.Await("psql -h /tmp -U postgres -Atc 'SHOW work_mem'", "7MB")
	}
}

// TestLostDiskByTheManual: the machine that had --init comes back as a member, and founds no cluster.
func TestLostDiskByTheManual(t *testing.T) {
	machines := startMachines(t, sharedWithPackage(t), "a", "b", "c")
	for _, m := range machines {
		m.Run(install)
	}
	const voters = asRoot + "ETCDCTL_API=3 etcdctl member list | grep -c 'false$'"
	follow(t, machines, example(t, "clustering.md", "### With the package", ""))
	machines["b"].Await(voters, "3")

	machines["a"].Run("systemctl stop pando && rm -r /var/lib/pando")
	follow(t, machines, example(t, "clustering.md", "### A lost disk", ""))
	machines["a"].Await(voters, "3")
}

// patroni is a lone PostgreSQL. Its etcd section is the manual's.
const patroni = `scope: %[1]s
name: db-%[2]s
restapi: {listen: "127.0.0.1:8008", connect_address: "%[2]s:8008"}
bootstrap:
  dcs: {loop_wait: 1, postgresql: {parameters: {shared_buffers: 16MB}}}
  initdb: [no-sync, {locale: C}]
postgresql:
  listen: 127.0.0.1:5432
  connect_address: %[2]s:5432
  bin_dir: /usr/lib/postgresql/15/bin
  data_dir: /tmp/database
  pgpass: /tmp/pgpass
  authentication: {superuser: {username: postgres}, replication: {username: replicator}}
  pg_hba: [local all all trust, host all all 127.0.0.1/32 trust, host replication all 127.0.0.1/32 trust]
  parameters: {unix_socket_directories: /tmp}
%[3]s`

// startPatroni copies the files of `pando cert` to a machine, and starts Patroni there.
func startPatroni(m *hosts.Host, scope, etcd string) {
	m.Run("install -D -o postgres -m 600 -t /etc/patroni patroni/*\n" +
		"cat >/etc/patroni/test.yml <<'END'\n" + fmt.Sprintf(patroni, scope, m.Name, etcd) + "END\n" +
		"runuser -u postgres -- patroni /etc/patroni/test.yml >" + m.Name + "-patroni.log 2>&1 &")
}

// TestRestoreByTheManual: a write that no backup has, and a program's certificate, outlast the recipe.
func TestRestoreByTheManual(t *testing.T) {
	machines := startMachines(t, sharedWithPackage(t), "a", "b")
	a, b := machines["a"], machines["b"]
	a.Run(install + " && echo PANDO_INIT=true >>/etc/default/pando && systemctl start pando")
	b.Run(install + " && echo PANDO_JOIN=" + a.Run("pando token") + " >>/etc/default/pando && systemctl start pando")
	a.Await("ls /var/lib/pando/backups", ".snap")
	b.Await(asRoot+"pando set /x kept && pando cert app --out app --allow /", "kept")

	text, err := os.ReadFile(filepath.Join(root, "docs", "backup.md"))
	_, section, found := strings.Cut(string(text), "### Restore, or a new CA\n")
	if !found {
		t.Fatalf("the manual has no such section: %v", err)
	}
	section, _, _ = strings.Cut(section, "\n##")
	follow(t, machines, section)
	b.Await("pando --endpoints https://10.0.0.2:2379 --cacert app/ca.crt --cert app/app.crt --key app/app.key get /x", "kept")
}
