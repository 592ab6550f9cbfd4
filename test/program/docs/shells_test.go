package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// busyBoxTools returns a directory in which BusyBox stands in for all the tools that it has.
func busyBoxTools(t *testing.T) string {
	dir := t.TempDir()
	busybox, err := exec.LookPath("busybox")
	must.Succeed(t, err)
	must.Run(t, busybox, "--install", "-s", dir)
	return dir
}

// Users put these recipes into their own scripts.
func TestRecipesInEachShell(t *testing.T) {
	need.Long(t)
	need.Test(t, need.Program("curl", "jq", "zsh", "busybox"))
	s, tools := server.Start(t, server.Options{}), busyBoxTools(t)
	server.Put(t, s.Endpoint, "/app/conf", "new")
	for recipe, around := range map[string]struct{ before, after string }{
		"test-server-bash": {},
		"curl-lock":        {after: "[ $? = 0 ] && (lock $$ 3600) && ! unlock $$"}, // a subshell is another holder
		"follow-raw":       {before: "RAW=http://127.0.0.1:2379/v2/raw; reload() { grep new app.conf; exit; }\n"},
	} {
		for _, program := range []string{"bash", "zsh", tools + "/ash"} {
			t.Run(recipe+" "+filepath.Base(program), func(t *testing.T) {
				script := around.before + manual.Block(t, recipe) + around.after
				cmd := exec.CommandContext(server.Context(t), program, "-c", strings.ReplaceAll(script, "http://127.0.0.1:2379", s.Endpoint))
				cmd.Dir, cmd.WaitDelay = t.TempDir(), server.Patience
				must.Succeed(t, os.Symlink(server.Build(t), filepath.Join(cmd.Dir, "pando")))
				cmd.Env = append([]string{"PATH=" + cmd.Dir + ":" + tools + ":" + os.Getenv("PATH")}, server.PatientClient...)
				must.Output(t, cmd)
			})
		}
	}
}
