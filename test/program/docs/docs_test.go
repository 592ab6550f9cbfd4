// Package docs holds the documentation to what the server does.
//
// It runs the console examples of selected pages, and compares their output with the page.
package docs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"pando/test/harness/manual"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// root is the repository, seen from this folder.
const root = "../../.."

// moments are what differs from run to run: times, IDs, and how much of a TTL is left.
var moments = regexp.MustCompile(`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z|"ttl":\d+|"(cluster_id|member_id|raft_term)":"\d+"`)

// readiness is the row of `pando share` that counts the harness's reads of the root, with no share in it.
var readiness = regexp.MustCompile(`(?m)^\(no name\) +\d+ +0 *\n`)

// example is a command of a page and what it prints there.
type example struct{ command, output string }

// readPage returns a page by its path in the repository.
func readPage(t *testing.T, page string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, page))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// examples returns the commands of the console blocks by page, unless their prompts name a machine.
func examples(t *testing.T) map[string][]example {
	t.Helper()
	all := map[string][]example{}
	for _, block := range manual.All(t) {
		if block.Language != "console" {
			continue
		}
		if block.Name == "" && !strings.HasPrefix(block.Text, "$ ") {
			t.Errorf("%s: no test can find this block:\n%s", block.Page, block.Text)
		}
		exported := "" // holds for the rest of the block
		for _, step := range block.Steps() {
			if strings.HasPrefix(step.Command, "export ") {
				exported += step.Command + "\n"
			} else if step.Machine == "" {
				all[block.Page] = append(all[block.Page], example{exported + step.Command, step.Output})
			}
		}
	}
	return all
}

// awaitWatcher replaces the second that an example gives a watch to begin, which a busy machine may
// exceed.
const awaitWatcher = `for i in {1..1200}; do
	curl -s http://127.0.0.1:2379/v2/stats/store | grep -q '"watchers":[1-9]' && break; sleep 0.05
done`

// tools are the programs in examples that a machine may lack.
var tools = regexp.MustCompile(`\b(curl|jq)\b`)

// cutOff is how an example ends a stream after a second.
const cutOff = "--max-time 1 "

// run runs the command against a server, in a folder of the test's, and compares what it prints.
// A stream that was cut off before all had come is read again, for longer.
func (e example) run(t *testing.T, s *server.Server, dir string) {
	t.Helper()
	need.Test(t, need.Program(tools.FindAllString(e.command, -1)...))
	timing.Outrun(t, time.Second, func(timer *timing.Timer) error {
		command := strings.ReplaceAll(e.command, cutOff, fmt.Sprintf("--max-time %d ", timer.Seconds()))
		began := time.Now()
		got := shell(t, s, dir, command)
		if e.prints(got, time.Since(began)) {
			return nil
		}
		err := fmt.Errorf("$ %s\ngot  %s\nwant %s", command, got, e.output)
		if strings.Contains(e.command, cutOff) && strings.HasPrefix(masked(e.output), masked(got)) {
			return err
		}
		t.Error(err)
		return nil
	})
}

// setsTTL finds the TTL that a command sets.
var setsTTL = regexp.MustCompile(`-d ttl=(\d+)`)

// prints reports whether an output is the page's. Each whole second that the command took may have
// taken one off the TTL that it has set.
func (e example) prints(got string, took time.Duration) bool {
	got, want := masked(got), masked(e.output)
	if set := setsTTL.FindStringSubmatch(e.command); set != nil {
		ttl, _ := strconv.Atoi(set[1]) // it is digits
		shown := regexp.MustCompile(`\b` + set[1] + `\b`)
		for passed := range int(took / time.Second) {
			if got == shown.ReplaceAllString(want, strconv.Itoa(ttl-passed-1)) {
				return true
			}
		}
	}
	return got == want
}

// masked hides what differs from run to run.
func masked(output string) string {
	return strings.TrimSpace(moments.ReplaceAllString(readiness.ReplaceAllString(output, ""), "MOMENT"))
}

// shell runs a command of a page, which must succeed, and returns what it prints.
func shell(t *testing.T, s *server.Server, dir, command string) string {
	t.Helper()
	command = strings.ReplaceAll(command, "& sleep 1;", "& "+awaitWatcher+";")
	cmd := exec.Command("bash", "-c", strings.ReplaceAll(command, "http://127.0.0.1:2379", s.Endpoint))
	cmd.Dir = dir
	bin := t.TempDir()
	for _, name := range []string{"pando", "etcdctl"} {
		if err := os.Symlink(server.Build(t), filepath.Join(bin, name)); err != nil {
			t.Fatal(err)
		}
	}
	cmd.Env = append(os.Environ(), "PANDO_ENDPOINTS="+s.Endpoint, "ETCDCTL_ENDPOINTS="+s.Endpoint, "PATH="+bin+":"+os.Getenv("PATH"))
	cmd.Env = append(cmd.Env, server.PatientEtcdctl...)
	got, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("$ %s\n%v", command, err)
	}
	return string(got)
}

// TestExamples runs the commands of each page in order, against a fresh server for each page.
func TestExamples(t *testing.T) {
	pages := examples(t)
	delete(pages, "README.md") // these two are read slowly
	delete(pages, manual.Find(t, "tour").Page)
	for page, all := range pages {
		t.Run(strings.TrimPrefix(page, "docs/"), func(t *testing.T) {
			url := "http://" + server.FreeAddr(t) // advertised, as clients ask for it
			s := server.Start(t, server.Options{Args: []string{"--listen-client-urls", url, "--advertise-client-urls", url, "--self"}})
			dir := t.TempDir()
			for _, e := range all {
				e.run(t, s, dir)
			}
		})
	}
}

func TestReadme(t *testing.T) {
	need.Long(t)
	readSlowly(t, "README.md")
}

func TestTour(t *testing.T) {
	need.Long(t)
	readSlowly(t, manual.Find(t, "tour").Page)
}

// readSlowly runs the commands of a page as a slow reader does, a minute apart by the server's clock. No key
// may expire meanwhile: that would take an index, and all that follow would be others than the page shows.
func readSlowly(t *testing.T, page string) {
	all, dir := examples(t)[page], t.TempDir()
	if all == nil {
		t.Fatal("the page has no commands")
	}
	socket, late := server.NewFaultSocket(), time.Duration(0)
	s := server.Start(t, server.Options{
		Binary: server.BuildFaults(t), Env: []string{socket.Env(server.Faults{})},
		Args: []string{"--bcrypt-cost=4"}, // etcdctl put gives a login five seconds
	})
	for _, e := range all {
		e.run(t, s, dir)
		late += time.Minute
		if err := socket.Set(server.Faults{Clock: late}); err != nil {
			t.Fatal(err)
		}
		for _, key := range due(t, s, time.Now().Add(late)) {
			t.Fatalf("%s has expired a minute after $ %s", key, e.command)
		}
	}
}

// due are the keys that expire before a moment.
func due(t *testing.T, s *server.Server, moment time.Time) []string {
	t.Helper()
	type node struct {
		Key        string
		Expiration *time.Time
		Nodes      []node
	}
	var tree struct{ Node node }
	server.GetJSON(t, s.Endpoint+"/v2/keys/?recursive=true", &tree)
	var keys []string
	for rest := []node{tree.Node}; len(rest) > 0; rest = rest[1:] {
		if rest[0].Expiration != nil && rest[0].Expiration.Before(moment) {
			keys = append(keys, rest[0].Key)
		}
		rest = append(rest, rest[0].Nodes...)
	}
	return keys
}

// TestHeadlineFigures: the README's figures are those of docs/reference/performance.md, which `make bench` writes.
func TestHeadlineFigures(t *testing.T) {
	readme, err := os.ReadFile(filepath.Join(root, "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	measured, err := os.ReadFile(filepath.Join(root, "docs", "reference", "performance.md"))
	if err != nil {
		t.Fatal(err)
	}
	figures := regexp.MustCompile(`\| (\d+,\d{3}|[\d.]+ K?B) `).FindAllStringSubmatch(string(readme), -1)
	if len(figures) < 8 {
		t.Errorf("only %d figures were found", len(figures))
	}
	for _, f := range figures {
		if !strings.Contains(string(measured), "| "+f[1]) {
			t.Errorf("README.md says %s, which docs/reference/performance.md does not", f[1])
		}
	}
}
