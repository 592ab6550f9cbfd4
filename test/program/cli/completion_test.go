package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// keyNames are the keys of one directory each. typed is a command's arguments, in which DIR stands
// for that directory and URL for the server. Without want, Tab must not lead to the key.
var keyNames = []struct {
	name, typed string
	want        bool
}{
	{"a$(touch ran)", "get DIR/\t", true},
	{"a;touch ran", "get DIR/\t", true},
	{"a>ran", "get DIR/\t", true},
	{`a|b&c<(d)!e*f?[g]{h,i}#~^'"$HOME`, "get DIR/\t", true},
	{"my key", "get DIR/\t", true},
	{"my key", "get DIR/my\\ k\t", true},
	{"my key", "get 'DIR/my k\t", true},
	{"my key", "get DIR/\"my\t", true},
	{"größe ü", "get DIR/grö\t", true},
	{"a$(touch ran)", "get 'DIR/\t", true},
	{"host:80=x y", "get DIR/host:\t", true},
	{"host:80=x y", "get DIR/host:80=\t", true},
	{"me@host", "get DIR/me@h\t", true},
	{"plain", "--endpoints URL get DIR/\t", true},
	{"plain", "get --endpoints=URL DIR/\t", true},

	{"a`touch ran`", "get DIR/\t", false},
	{`a\;touch ran`, "get DIR/\t", false},
	{"a\ntouch ran", "get DIR/\t", false},
	{"a\x1b[2J", "get DIR/\t", false},
	{"a$(touch ran)", "get \"DIR/\t\"", false},
	{`a";touch ran;"`, "get \"DIR/\t\"", false},
	{"'$(touch ran)'", "get DIR/'\t'", false},
}

// TestCompletionInBash types each line, with its Tab, into an interactive bash.
func TestCompletionInBash(t *testing.T) {
	need.Long(t)
	need.Test(t, need.Program("bash"))
	s, home := server.Start(t, server.Options{}), t.TempDir()
	must.Succeed(t, os.Symlink(server.Build(t), filepath.Join(home, "pando")))
	typeLine := func(line string) string {
		endpoint := s.Endpoint
		if strings.Contains(line, "--endpoints") {
			endpoint = "unix://" + home + "/none"
		}
		bash := exec.Command("bash", "--norc", "-i")
		bash.Dir, bash.Stdin = home, strings.NewReader("source <(pando completion bash)\n"+line+"\n")
		bash.Env = slices.Concat(server.PatientClient, []string{
			"PATH=" + home + ":" + os.Getenv("PATH"), "HOME=" + home, "INPUTRC=/dev/null", "LC_ALL=C.UTF-8",
			"PANDO_ENDPOINTS=" + endpoint,
		})
		bash.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // or it takes over the test's terminal
		out, _ := bash.CombinedOutput()                       // the status is that of the line
		if os.Remove(filepath.Join(home, "ran")) == nil {
			t.Errorf("%q has run a command:\n%s", line, out)
		}
		return string(out)
	}
	const value = "the-value"
	for i, c := range keyNames {
		dir := fmt.Sprint("/d", i)
		server.Put(t, s.Endpoint, dir+"/"+c.name, value)
		line := "pando " + strings.NewReplacer("DIR", dir, "URL", s.Endpoint).Replace(c.typed)
		// A completion gives up after a second, which a busy machine may need.
		server.Eventually(t, fmt.Sprintf("%q beside %q", line, c.name), func() error {
			if out := typeLine(line); strings.Contains(out, value) != c.want {
				return fmt.Errorf("bash shows %q", out)
			}
			return nil
		})
	}
	server.Put(t, s.Endpoint, "/--recursive", value)
	if out := must.Run(t, server.Build(t), "complete", "--", "--endpoints", s.Endpoint, "rm", ""); strings.Contains(out, "--") {
		t.Errorf("a key is offered that is read as a flag: %s", out)
	}
}
