package cli

import (
	"bufio"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// withoutData are the commands that print a log, a manual, a script, or what another program prints.
var withoutData = []string{"serve", "local", "help", "completion", "exec-watch", "edit"}

// jsonCalls has command lines, each with a part of what it prints. They run in order. ID stands for the
// last ID that was printed, and a line with & is interrupted after its first result.
const jsonCalls = `set /d/a 1 | "value":"1"
mk /d/b 2 | "action":"create"
update /d/b 3 | "action":"update"
set --v3 v/k 1 | "key":"v/k"
get /d/a | "value":"1"
ls /d | "nodes":[
cp /d/a /d/c | {"action":"cp","key":"/d/c"}
mv /d/c /d/e | {"action":"mv","key":"/d/e"}
watch -r --after-index 1 /d | "key":"/d/
mkdir /d/f | "dir":true
updatedir --ttl 1d /d/f | "dir":true
rmdir /d/f | "action":"delete"
setdir /d/g | "dir":true
prune /d | {"action":"remove","key":"/d/g","dir":true}
tree | {"depth":2,"dir":false,"key":"/d/a"}
tree --v3 | "key":"v/k"
du /d | "directories":[{"bytes":6,"key":"/d","keys":3}]
export /d | "nodes":[
export /d --to-etcd3 URL/copy | "written":3
backup b.snap | "file":"b.snap"
inspect b.snap | "v3":{
restore b.snap --data-dir restored | {"dataDir":"restored"}
recover b.snap --data-dir restored | {"dataDir":"restored","keep":"restored/.keep/
rejoin http://localhost:2380 --data-dir restored | {"dataDir":"restored","keep":"restored/.keep/
dump-log --data-dir DIR | /d/a
rm /d/e | "action":"delete"
undo /d --from b.snap --yes | "created":1
mirror --once URL/d URL/m | "created":3
import --to /m --dry-run | {"action":"change","key":"/m/a","value":"9","prevValue":"1"}
import --to /m | "changed":1
diff /d URL/m | "action":"change"
lock l & | "key":"/_locks/l/
elect /leader me & | {"leader":"me"}
elect --listen /d/a & | {"leader":"1"}
share /s | "shared":["/s"]
history /d/a | "action":"set"
top --once | [
health | "healthy":
health --endpoints NOBODY | "healthy":false
health --listen-client-urls NOBODY --advertise-client-urls NOBODY | "healthy":false
cluster-health --forever & | "name":"m1"
cluster-health --endpoints NOBODY | {"healthy":false,"status":"unknown","members":[]}
status | "role":"leader"
status --endpoints NOBODY | "healthy":false
migrate check | "move":"begun"
migrate status | "besideEtcd":false
migrate finish | "besideEtcd":false
user add u | "message":
user passwd u | "message":
user get u | {"roles":[],"user":"u"}
user list --v3 | ["root"]
role add r | "message":
role grant --path /d --read r | "message":
role get r | {"read":["/d"],"role":"r","write":[]}
role revoke --path /d --read r | "message":
role list | "r"
user grant --roles r u | "message":
user revoke --roles r u | "message":
user remove u | "message":
role remove r | "message":
auth import access.yaml | {"op":"+","api":"v3","kind":"role","name":"team","what":"read /d/*"}
auth export | "team":{"read":["/d/"]}
auth who /d/a | {"user":"root","api":"v2","read":true,"write":true,"through":"role root"}
token | "token":
token revoke ID | "id":
token list | [
cert app --out certs | "keyFile":"certs/app.key"
cert app --out - | "key":"-----BEGIN
cert list | "name":"app"
cert revoke app | "name":"app"
env | "ETCDCTL_ENDPOINTS":
version | "version":
bench get --count 1 --keys 1 --endpoints PLAIN | "requests":
user add root:secret --endpoints PLAIN | "message":
auth enable --endpoints PLAIN | "message":
auth status --endpoints PLAIN | {"enabled":true}
auth status --v3 | {"enabled":true}
auth disable -u root:secret --endpoints PLAIN | "message":
member list | "isLeader":true
member add m2 NOBODY | "initialCluster":
member update ID NOBODY | "message":
member remove ID | "message":`

// TestEachCommandIsTriedWithJSON fails for a new command until it has a line in jsonCalls.
func TestEachCommandIsTriedWithJSON(t *testing.T) {
	help, err := exec.Command(server.Build(t), "help", "commands").Output()
	listed := regexp.MustCompile(`(?m)^  (\S+( \S+)?)  `).FindAllStringSubmatch(string(help), -1)
	if len(listed) < 60 {
		t.Fatalf("the help lists only %q: %v", listed, err)
	}
	for _, row := range listed {
		if !slices.Contains(withoutData, row[1]) && !strings.Contains("\n"+jsonCalls, "\n"+row[1]+" ") {
			t.Errorf("%s is not tried with -o json", row[1])
		}
	}
}

func TestEachCommandPrintsJSON(t *testing.T) {
	need.Long(t)
	t.Parallel()
	m, dir := managed.Start(t, 1)[0], t.TempDir()
	id, plain, nobody := "", server.Start(t, server.Options{}).Endpoint, "https://"+server.FreeAddr(t)
	must.Succeed(t, os.WriteFile(filepath.Join(dir, "access.yaml"), []byte("roles: {team: {read: [/d/]}}"), 0o600))
	for row := range strings.Lines(jsonCalls) {
		call, want, _ := strings.Cut(row, " |")
		call = strings.NewReplacer("ID", id, "URL", m.Endpoint, "DIR", m.Dir, "PLAIN", plain, "NOBODY", nobody).Replace(call)
		out, said := runForJSON(t, m, dir, call)
		if want = strings.TrimSpace(want); !strings.Contains(out, want) {
			t.Errorf("%s: want %s in\n%s%s", call, want, out, said)
		}
		for values := json.NewDecoder(strings.NewReader(out)); values.More(); {
			if err := values.Decode(new(any)); err != nil {
				t.Fatalf("%s: %v\n%s", call, err, out)
			}
		}
		if found := regexp.MustCompile(`"id":"(\w+)"`).FindStringSubmatch(out); found != nil {
			id = found[1]
		}
	}
}

func runForJSON(t *testing.T, m *managed.Member, dir, call string) (stdout, stderr string) {
	call, endless := strings.CutSuffix(call, "&")
	cmd := m.Command(t, strings.Fields("-o json "+call)...)
	var said strings.Builder
	cmd.Dir, cmd.Stderr = dir, &said
	cmd.Stdin = strings.NewReader(`{"a":9}`) // a file to import, or a password
	pipe, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	for lines := bufio.NewScanner(pipe); lines.Scan(); {
		stdout += lines.Text() + "\n"
		if endless {
			_ = cmd.Process.Signal(os.Interrupt) // it may have ended
		}
	}
	_ = cmd.Wait() // other tests check exit statuses
	return stdout, said.String()
}
