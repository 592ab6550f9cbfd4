package docs

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// interruptMove replaces mv. It moves one file at a time, and fails in place of move number $FAILING.
const interruptMove = `#!/bin/bash
move() {
	echo >>"$MOVES"
	[ "$(wc -l <"$MOVES")" != "$FAILING" ] && command -p mv "$@" || exit
}
[ "$1" = -t ] || { move "$@"; exit; }
for file in "${@:3}"; do move -t "$2" "$file"; done
`

// Wherever set_aside is interrupted, a restore cannot get the old CA, and a second run completes the move.
func TestSetAsideIsInterrupted(t *testing.T) {
	need.Test(t, need.Linux())
	const data = "/var/lib/pando"
	moved := []string{".hidden", "backups", "member", "member.damaged", "pki"}
	staying := []string{".keep", ".snapshot", "lost+found"}
	recipe := "systemctl() { :; }; PATH=$PWD:$PATH\n" + manual.Block(t, "set-aside") + manual.Block(t, "before-restore")
	for failing := 1; failing <= len(moved)+1; failing++ {
		dir := t.TempDir()
		for _, name := range slices.Concat(moved, staying) {
			must.Succeed(t, os.MkdirAll(filepath.Join(dir, data, name), 0o700))
		}
		must.Succeed(t, os.WriteFile(dir+"/mv", []byte(interruptMove), 0o700))
		env := []string{"MOVES=" + dir + "/moves", fmt.Sprint("FAILING=", failing)}
		if _, err := paste(t, dir, recipe, env...); err == nil {
			t.Fatalf("move %d has failed, and the function succeeds", failing)
		}
		if left := names(t, dir+data); slices.Contains(left, "pki") && !slices.Contains(left, "member") {
			t.Errorf("move %d has failed, and a restore would accept %q", failing, left)
		}
		if out, err := paste(t, dir, recipe, env...); err != nil {
			t.Fatalf("the second run after move %d: %v\n%s", failing, err, out)
		}
		left, old := names(t, dir+data), names(t, dir+data+"/.keep/old")
		if !slices.Equal(left, staying) || !slices.Equal(old, moved) {
			t.Errorf("the second run after move %d has left %q, and moved %q", failing, left, old)
		}
	}
}

func names(t *testing.T, dir string) (all []string) {
	entries, err := os.ReadDir(dir)
	must.Succeed(t, err)
	for _, e := range entries {
		all = append(all, e.Name())
	}
	return all
}

// watchAcrossRestore is a format that takes the recipe's three commands and the watch loop. The server
// goes back after the loop's first read. The script succeeds if the loop then sees /app/db=new.
const watchAcrossRestore = `
serve() { until pando health &>/dev/null; do kill -0 $! || exit; sleep 0.1; done; }
pando & serve
%s
for i in {1..6}; do pando set /app/db lost; done
load() {
	if grep -q '"new"' "$1"; then exit 0; fi
	kill $!; wait
	%s
	%s
	serve
	pando set /app/db new
	for i in {1..7}; do pando set /app/end x; done
}
apply() { grep '"new"' "$1"; exit; }
%s`

func TestWatcherSeesTheWriteAfterARestore(t *testing.T) {
	need.Long(t)
	need.Test(t, need.Program("curl", "jq"))
	url, steps := "http://"+server.FreeAddr(t), strings.Split(manual.Block(t, "first-restore"), "\n")
	start, _, _ := strings.Cut(steps[2], "#")
	loop := strings.ReplaceAll(manual.Block(t, "follow-events"), "http://127.0.0.1:2379", url)
	out, err := paste(t, t.TempDir(), fmt.Sprintf(watchAcrossRestore, steps[0], steps[1], start+"&", loop),
		"PANDO_ENDPOINTS="+url, "PANDO_LISTEN_CLIENT_URLS="+url, "PANDO_ADVERTISE_CLIENT_URLS="+url,
		"PANDO_LISTEN_PEER_URLS=http://"+server.FreeAddr(t))
	if err != nil {
		t.Errorf("the loop has missed the write: %v\n%s", err, out)
	}
}
