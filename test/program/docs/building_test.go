package docs

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// awkward are beginnings of names and values that mean something to a shell, a flag's parser or the server.
var awkward = []string{"", "_", "--full", "-h", "*", "[a]", "$HOME", "%2F&=+", "'", "é"}

// site runs the scripts of docs/recipes.md in one directory, as clients of three members.
type site struct {
	*cluster.Cluster
	t   *testing.T
	dir string
}

// TestRecipesSurviveTheLeader runs each recipe while the leader is killed, and checks what the page promises.
func TestRecipesSurviveTheLeader(t *testing.T) {
	need.Long(t)
	for name, recipe := range map[string]func(site){
		"nginx": site.followInstances, "flags": site.applyFlags, "cron": site.runCronJobs, "queue": site.workThroughQueue,
	} {
		t.Run(name, func(t *testing.T) {
			c := cluster.Start(t, cluster.Options{Size: 3, Direct: true, Args: []string{"--ttl-grace", "15000"}})
			s := site{c, t, t.TempDir()}
			must.Succeed(t, os.Symlink(server.Build(t), s.path("pando")))
			recipe(s)
		})
	}
}

func (s site) path(name string) string { return filepath.Join(s.dir, name) }

// write creates a file, which may be a program in the scripts' PATH.
func (s site) write(name, text string) {
	must.Succeed(s.t, os.WriteFile(s.path(name), []byte(text), 0o700))
}

// lines returns the sorted lines of a file, or none if the file is missing.
func (s site) lines(name string) []string {
	text, _ := os.ReadFile(s.path(name)) // a script may not have written it yet
	return slices.Sorted(strings.Lines(string(text)))
}

// awaitLines waits until a file has exactly these lines, in any order.
func (s site) awaitLines(name string, want []string) {
	s.t.Helper()
	server.Eventually(s.t, "the file "+name, func() error {
		if got := s.lines(name); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
			return fmt.Errorf("it has %q, want %q", got, want)
		}
		return nil
	})
}

// launch starts a script. The end of the test kills all of its processes.
func (s site) launch(script string, args ...string) *server.Server {
	cmd := exec.Command("sh", append([]string{"-c", script, "sh"}, args...)...)
	cmd.Dir, cmd.SysProcAttr = s.dir, &syscall.SysProcAttr{Setpgid: true}
	cmd.Env = append([]string{
		"PATH=" + s.dir + ":" + os.Getenv("PATH"), "PANDO_ENDPOINTS=" + strings.Join(cluster.Endpoints(s.Members()), ","),
	}, server.PatientClient...)
	process := server.LaunchCommand(s.t, script, cmd)
	s.t.Cleanup(func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }) // all may have ended
	return process
}

// followInstances changes the instances' health right after the kill, and asks a real nginx who serves.
func (s site) followInstances() {
	need.Test(s.t, need.Program("curl", "nginx"))
	var healthy [3]atomic.Bool
	var addresses [3]string
	for i := range addresses {
		instance := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/health" && !healthy[i].Load() {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
			fmt.Fprint(w, i)
		}))
		s.t.Cleanup(instance.Close)
		addresses[i] = instance.Listener.Addr().String()
		s.launch(strings.ReplaceAll(manual.Block(s.t, "recipe-register"), "10.0.1.7:8080", addresses[i]))
	}
	front := s.startNginx()
	awaitServers := func(a, b int) {
		s.t.Helper()
		s.awaitLines("conf.d/web.conf", []string{
			"upstream web {\n", "  server " + addresses[a] + ";\n", "  server " + addresses[b] + ";\n", "}\n",
		})
		server.Eventually(s.t, "nginx uses the list", func() error {
			got := []string{fetch(front), fetch(front), fetch(front), fetch(front)}
			slices.Sort(got)
			if !slices.Equal(slices.Compact(got), []string{fmt.Sprint(a), fmt.Sprint(b)}) {
				return fmt.Errorf("the responses are %q", got)
			}
			return nil
		})
	}
	server.Put(s.t, s.AwaitLeader().Endpoint, "/services/web/odd", "no address")
	server.Put(s.t, s.AwaitLeader().Endpoint, "/services/web/named", "3f2a9c1e.invalid:8080")
	s.launch(strings.ReplaceAll(manual.Block(s.t, "recipe-nginx"), "/etc/nginx", s.dir))
	healthy[0].Store(true)
	healthy[1].Store(true)
	awaitServers(0, 1)

	s.AwaitLeader().Kill()
	healthy[0].Store(false)
	healthy[2].Store(true)
	awaitServers(1, 2)
}

// startNginx returns the URL of an nginx that passes requests to the upstream "web".
func (s site) startNginx() string {
	program, err := exec.LookPath("nginx")
	must.Succeed(s.t, err, os.Mkdir(s.path("conf.d"), 0o700))
	address := server.FreeAddr(s.t)
	settings := "daemon off; user root; pid pid; events {} http { access_log off; include conf.d/*.conf;"
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		settings += kind + "_temp_path " + kind + ";"
	}
	s.write("nginx.conf", settings+"server { listen "+address+"; location / { proxy_pass http://web; } } }")
	s.write("conf.d/web.conf", "upstream web { server 127.0.0.1:1; }")
	s.write("nginx", fmt.Sprintf("#!/bin/sh\nexec %s -p %s -e stderr -c nginx.conf \"$@\"", program, s.dir))
	s.launch("exec nginx")
	return "http://" + address
}

// fetch returns the body of a response, or the error.
func fetch(url string) string {
	response, err := http.Get(url)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body) // a part of the body is just as wrong
	return string(body)
}

// applyFlags rolls out versions that each add, change and remove keys, and checks every copy that the reader installs.
func (s site) applyFlags() {
	move, err := exec.LookPath("mv")
	must.Succeed(s.t, err, os.Mkdir(s.path("copies"), 0o700))
	s.write("mv", "#!/bin/sh\ncp \"$1\" copies/.$$ && "+move+" copies/.$$ copies/$$ && exec "+move+` "$@"`)
	s.launch(manual.Block(s.t, "recipe-read-flags"))
	var versions [][]string
	for version, size := range []int{8, 20, 8, 100, 100, 100} { // the third version reverts most of the second
		file, lines := "_comment: reviewed\n", []string(nil)
		for i := range size {
			name, value := fmt.Sprint("flag", i+20*max(0, version-3)), fmt.Sprint(awkward[i%len(awkward)], version)
			file += fmt.Sprintf("%s: %q\n", name, value)
			lines = append(lines, fmt.Sprintf("/flags/%s\t%s\n", name, value))
		}
		slices.Sort(lines)
		versions = append(versions, lines)
		s.write("flags.yaml", file)
		apply := s.launch(manual.Block(s.t, "recipe-apply-flags"))
		if version == 3 {
			s.AwaitLeader().Kill()
		}
		apply.Exits(s.t, 0)
		s.awaitLines("flags.txt", lines)
	}
	copies, err := filepath.Glob(s.path("copies/[0-9]*"))
	must.Succeed(s.t, err)
	if len(copies) < len(versions) {
		s.t.Errorf("only %d copies were seen", len(copies))
	}
	for _, name := range copies {
		got := s.lines("copies/" + filepath.Base(name))
		if !slices.ContainsFunc(versions, func(version []string) bool { return slices.Equal(version, got) }) {
			s.t.Errorf("a copy mixes versions: %q", got)
		}
	}
}

// runCronJobs lets three machines compete on each of four days. A fourth machine is always late.
func (s site) runCronJobs() {
	s.write("date", "#!/bin/sh\ncat today")
	s.write("report", "#!/bin/sh\ncat today >>reports")
	script := manual.Block(s.t, "recipe-cron")
	var want []string
	for day := range 4 {
		want = append(want, fmt.Sprintln(day))
		s.write("today", want[day])
		machines := []*server.Server{s.launch(script), s.launch(script), s.launch(script)}
		if day == 2 {
			s.AwaitLeader().Kill()
		}
		for _, machine := range machines {
			machine.Exits(s.t, 0)
		}
		s.launch(script).Exits(s.t, 0)
	}
	if got := s.lines("reports"); !slices.Equal(got, want) {
		s.t.Errorf("the job has run on the days %q, want %q", got, want)
	}
}

// work is the queue's job. Job 0 fails at first. The others wait for the kill, and so hold their locks during it.
const work = `#!/bin/sh
exec 9>"busy.$1"
flock -n 9 || echo "$1" >>overlaps
[ "$1" = 0 ] && mkdir failed && exit 1
touch began
until [ -e killed ]; do sleep 0.1; done
echo "$1" >>finished`

// workThroughQueue adds jobs before and after the kill, and each of them twice.
func (s site) workThroughQueue() {
	need.Test(s.t, need.Program("flock"))
	s.write("work", work)
	var workers []*server.Server
	for range 3 {
		workers = append(workers, s.launch(manual.Block(s.t, "recipe-worker")))
	}
	var want, marks []string
	for job := range 10 {
		if job == 5 {
			server.Eventually(s.t, "a job begins", func() error { _, err := os.Stat(s.path("began")); return err })
			s.AwaitLeader().Kill()
			s.write("killed", "")
		}
		id, value := fmt.Sprint(awkward[job], job), cmp.Or(awkward[job], "0")
		for range 2 {
			s.launch(manual.Block(s.t, "recipe-enqueue"), id, value).Exits(s.t, 0)
		}
		want = append(want, value+"\n")
		marks = append(marks, "/jobs/job-"+id+"\t\n")
	}
	slices.Sort(want)
	s.launch("while sleep 0.2; do pando get -r --quorum /jobs >jobs.new && mv jobs.new jobs; done")
	s.awaitLines("jobs", marks)

	got := s.lines("finished")
	if slices.ContainsFunc(workers, func(w *server.Server) bool { return strings.Contains(w.Log(), lostLock) }) {
		got = slices.Compact(got) // the page allows a repeat then, which a stalled machine can cause
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("the finished jobs are %q, want %q", got, want)
	}
	if overlaps := s.lines("overlaps"); len(overlaps) > 0 {
		s.t.Errorf("two workers ran the jobs %q at the same time", overlaps)
	}
}

// lostLock is what `pando lock` says when it stops its command.
const lostLock = "the lease is in danger"
