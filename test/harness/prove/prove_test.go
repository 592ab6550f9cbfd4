//go:build long

package prove

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// standIn notes each job that runs. A file in .git makes the job test/a fail or hang.
const standIn = `echo "$1" >>.git/ran
[ "$1" = ./test/a ] || exit 0
[ ! -e .git/hang ] || exec sleep 600
[ ! -e .git/fail ]
`

// project is a repository in which standIn runs every job.
type project struct {
	*testing.T
	dir string
}

func newProject(t *testing.T) project {
	need.Test(t, need.Program("git", "make"))
	p := project{t, t.TempDir()}
	p.git("init")
	p.write("job", standIn)
	p.write("Makefile", "Makefile: ;\n%:\n\t@sh job $@\n")
	p.write("test/manual/manual_test.go", `// reads "../../README.md"`)
	p.write("test/source/source_test.go", `// reads each *_test.go in "../.."`)
	p.write("parse/fuzz_test.go", "func FuzzMain")
	p.change("main.go", "README.md", "test/a/a_test.go", "test/b/b_test.go")
	p.write("test/harness/server/release.go", p.git("rev-parse", "HEAD"))
	p.change()
	return p
}

func (p project) write(name, text string) {
	path := filepath.Join(p.dir, name)
	must.Succeed(p, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600))
}

func (p project) git(args ...string) string {
	cmd := exec.Command("git", append([]string{"-C", p.dir, "-c", "user.name=test", "-c", "user.email=test@localhost"}, args...)...)
	out, err := cmd.Output()
	must.Succeed(p, err)
	return strings.TrimSpace(string(out))
}

// change commits a new text in each file, and returns the commit.
func (p project) change(names ...string) string {
	for _, name := range names {
		old, _ := os.ReadFile(filepath.Join(p.dir, name))
		p.write(name, string(old)+"more\n")
	}
	p.git("add", ".")
	p.git("commit", "--no-gpg-sign", "-m", "change")
	return p.git("rev-parse", "--short", "HEAD")
}

func (p project) command() *exec.Cmd {
	script, err := filepath.Abs("prove.sh")
	must.Succeed(p, err)
	p.write(".git/ran", "")
	cmd := exec.Command(script)
	cmd.Dir, cmd.Env = p.dir, append(os.Environ(), "SUITE=sh job", "PREPARE=true")
	return cmd
}

func (p project) ran() []string {
	return slices.Sorted(strings.FieldsSeq(string(must.Read(p, filepath.Join(p.dir, ".git/ran")))))
}

// prove checks the status and a pattern for the output, and returns the jobs that ran.
func (p project) prove(status int, pattern string) []string {
	p.Helper()
	cmd := p.command()
	out, _ := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != status || !regexp.MustCompile(pattern).Match(out) {
		p.Fatalf("%v, want status %d and %s:\n%s", cmd.ProcessState, status, pattern, out)
	}
	return p.ran()
}

func (p project) expect(ran []string, want ...string) {
	p.Helper()
	if !slices.Equal(ran, want) {
		p.Errorf("%q ran, want %q", ran, want)
	}
}

func TestOnlyWhatAChangeCanAffectRunsAgain(t *testing.T) {
	p := newProject(t)
	first := p.git("rev-parse", "--short", "HEAD")
	all := p.prove(0, "test/b +passed at "+first)
	p.expect(p.prove(0, "test/b +passed at "+first))

	p.change("README.md")
	p.expect(p.prove(0, "test/b +passed at "+first), "./test/manual", "./test/source")
	second := p.change("test/a/a_test.go")
	p.expect(p.prove(0, "test/a +passed at "+second), "./test/a", "./test/source", "lint", "test-last-release", "test-ports")
	p.change("main.go")
	p.expect(p.prove(0, "test-mutants +passed at "+first), slices.DeleteFunc(all, func(job string) bool { return job == "test-mutants" })...)

	p.write("main.go", "not committed")
	p.expect(p.prove(1, "commit your changes"))
}

func TestAFailureStopsNoOtherJobAndIsRemembered(t *testing.T) {
	p := newProject(t)
	p.write(".git/fail", "")
	p.prove(1, `test/a +FAILED.*\ntest/b +passed`)
	seed := string(must.Read(t, filepath.Join(p.dir, ".git/prove/seed")))
	must.Succeed(t, os.Remove(filepath.Join(p.dir, ".git/fail")))
	p.expect(p.prove(0, "test/a +passed .* seed "+strings.TrimSpace(seed)+" .*\n +and earlier: FAILED"), "./test/a")
}

func TestAnInterruptedProofResumes(t *testing.T) {
	p := newProject(t)
	p.write(".git/hang", "")
	proof := server.LaunchCommand(t, "prove.sh", p.command())
	proof.AwaitLog(t, "passed: test/b")
	server.Until(t, "the job that hangs", func() bool { return slices.Contains(p.ran(), "./test/a") })
	proof.Signal(syscall.SIGINT)
	proof.Exits(t, 1)

	must.Succeed(t, os.Remove(filepath.Join(p.dir, ".git/hang")))
	ran := p.prove(0, `test/a +passed.*\ntest/b +passed`)
	if !slices.Contains(ran, "./test/a") || slices.Contains(ran, "./test/b") {
		t.Errorf("%q ran, want test/a and not test/b", ran)
	}
}
