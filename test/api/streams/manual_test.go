package streams

import (
	"os/exec"
	"strings"
	"testing"

	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// aroundTheLoop defines the commands that the manual's loop calls. They write while the loop is not watching.
const aroundTheLoop = `
put() { for key; do curl -sf "http://127.0.0.1:2379/v2/keys/$key" -XPUT -d value=x >/dev/null; done; }
load() {
	echo load $(jq -r '.node.nodes[]?.key' "$1")
	if grep -q errorCode "$1"; then put app/a other app/b; fi
}
apply() {
	key=$(jq -r .node.key "$1")
	echo "apply $key"
	case $key in
	/app/b) put app/c 'other[1-1000]' ;; # the history no longer has /app/c
	/app/d) exit ;;
	esac
}
jq() {
	if [ "$1" = .index ]; then put app/d; fi # the loop reads a bookmark
	command jq "$@"
}
`

func TestTheManualsLoopMissesNoChange(t *testing.T) {
	t.Parallel()
	need.Long(t)
	need.Test(t, need.Program("curl", "jq"))
	s := server.Start(t, server.Options{})
	fit := strings.NewReplacer("http://127.0.0.1:2379", s.Endpoint, "waitTimeout=30", "waitTimeout=0")
	cmd := exec.CommandContext(server.Context(t), "bash", "-c", fit.Replace(aroundTheLoop+manual.Block(t, "follow-events")))
	cmd.Dir, cmd.WaitDelay = t.TempDir(), server.Patience
	const want = "load\napply /app/a\napply /app/b\nload /app/a /app/b /app/c\napply /app/d"
	if got := strings.TrimSpace(must.Output(t, cmd)); got != want {
		t.Errorf("the loop printed\n%s\nwant\n%s", got, want)
	}
}
