//go:build long

package followlaw

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"pando/client"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// The directories of the two mirrors at the destination.
const prunedCopy, plainCopy = "/pruned", "/plain"

// follower is a command that runs.
type follower struct {
	name    string
	process *server.Server
	file    string           // has the standard output
	agrees  func(keys) error // compares what the command has made of the source
	exited  func()           // ends the test, unless the manual names the cause
}

func (h *history) launch(name string, args ...string) *follower {
	f := &follower{name: name, file: clitest.Saved(h.T, "")}
	line := []string{"-c", `exec "$@" >"$0"`, f.file, server.Build(h), fmt.Sprint("--v3=", h.v3)}
	if h.restricted {
		line = append(line, "--username", "app:pw")
	}
	if h.tls {
		line = append(line, "--ca-file", h.ca.File)
	}
	f.process = server.LaunchCommand(h, name, exec.Command("sh", append(line, args...)...))
	f.exited = func() { h.Fatalf("%s has exited", name) }
	return f
}

func (f *follower) output() string {
	text, _ := os.ReadFile(f.file) // a missing file makes the command disagree
	return string(text)
}

// wrongKind matches the errors for a key in the place of a directory, or the reverse. The name
// in the error may have a line break.
var wrongKind = regexp.MustCompile(`(?ms)^Error: .*Not a (file|directory)`)

func (h *history) mirror(prune bool) *follower {
	to := plainCopy
	if prune {
		to = prunedCopy
	}
	f := h.launch(fmt.Sprint("mirror --prune=", prune), "mirror", fmt.Sprint("--prune=", prune),
		strings.Join(h.source.endpoints, ",")+dir, h.destination.endpoints[0]+to)
	f.agrees = func(want keys) error {
		got, err := h.destination.read(h.v3, to)
		if len(got) != len(maps.Clone(got).visible(h.v3)) {
			h.Fatalf("%s has copied a hidden key: %#v", f.name, got)
		}
		maps.DeleteFunc(got, func(name string, _ key) bool {
			_, wanted := want[name]
			return !prune && !wanted
		})
		return cmp.Or(err, difference(got, want))
	}
	if prune || h.v3 {
		return f
	}
	f.exited = func() {
		if !wrongKind.MatchString(f.process.Log()) {
			h.Fatalf("%s has exited", f.name)
		}
		must.Return(h)(h.destination.v2.Delete(h.Context(), to, client.DeleteOptions{Recursive: true}))
		again := h.mirror(false)
		f.process, f.file = again.process, again.file
	}
	return f
}

func (h *history) watch() *follower {
	f := h.launch("watch", "--endpoints", strings.Join(h.source.endpoints, ","), "-o", "json", "watch", "--forever", "-r", dir)
	f.agrees = func(want keys) error {
		got := keys{}
		for line := range strings.Lines(f.output()) {
			var event client.Response
			if err := json.Unmarshal([]byte(line), &event); err != nil {
				return err
			}
			n := event.Node
			h.replay(got, event.Action, cmp.Or(string(n.Key64), n.Key), cmp.Or(string(n.Value64), n.Value))
		}
		if !h.v3 {
			want = asV2JSON(want)
		}
		return difference(got.visible(h.v3), withoutExpiry(want))
	}
	return f
}

// slowly delays a run by 0 to 90 ms, which is longer than a write takes. The value "slow" takes longer
// than exec-watch waits without a warning.
const slowly = `sleep 0.0$((ETCD_WATCH_MODIFIED_INDEX * 7 % 10)); [ "$ETCD_WATCH_VALUE" != slow ] || sleep 5.5; `

func (h *history) execWatch(serial bool) *follower {
	script := `printf '%s\0' "$ETCD_WATCH_ACTION" "$ETCD_WATCH_KEY" "$ETCD_WATCH_VALUE"`
	if !serial {
		script = slowly + script
	}
	flag := fmt.Sprint("--serial=", serial)
	f := h.launch("exec-watch "+flag, "--endpoints", strings.Join(h.source.endpoints, ","), "exec-watch", flag, "-r", dir,
		"--", "sh", "-c", script)
	f.agrees = func(want keys) error {
		got := keys{}
		for run := range slices.Chunk(strings.Split(f.output(), "\x00"), 3) {
			if len(run) == 3 {
				h.replay(got, run[0], run[1], run[2])
			}
		}
		return difference(got.visible(h.v3), withoutExpiry(want))
	}
	return f
}

// overtakeSlowRun changes a key while the command for its earlier value still runs.
func (h *history) overtakeSlowRun() {
	for _, value := range []string{"slow", "later"} {
		must.Succeed(h, h.source.put(h.v3, dir+"/overtaken", value))
	}
}

// awaitSlowRun returns when the slow run has ended, and all commands agree with the source.
func (h *history) awaitSlowRun(slow *follower) {
	server.Until(h, "the slow run has ended", func() bool {
		return strings.Contains(slow.output(), "\x00slow\x00")
	})
	server.Eventually(h, "the commands agree with the source after a slow run", h.check)
}

// replay applies an event. In v2, a removed directory takes its keys along.
func (h *history) replay(all keys, action, name, value string) {
	name = strings.TrimPrefix(name, dir)
	if !slices.Contains([]string{"delete", "expire", "compareAndDelete"}, action) {
		all[name] = key{value: value}
		return
	}
	delete(all, name)
	maps.DeleteFunc(all, func(below string, _ key) bool { return !h.v3 && strings.HasPrefix(below, name+"/") })
}

// asV2JSON replaces each byte that is not UTF-8 with U+FFFD.
func asV2JSON(all keys) keys {
	valid := keys{}
	for name, k := range all {
		valid[string([]rune(name))] = key{value: string([]rune(k.value))}
	}
	return valid
}

func withoutExpiry(all keys) keys {
	values := keys{}
	for name, k := range all {
		values[name] = key{value: k.value}
	}
	return values
}

func difference(got, want keys) error {
	for name, k := range want {
		if copied, found := got[name]; !found || copied != k {
			return fmt.Errorf("%q is %#v (found: %t), want %#v", name, copied, found, k)
		}
	}
	for name := range got {
		if _, wanted := want[name]; !wanted {
			return fmt.Errorf("%q is not at the source", name)
		}
	}
	return nil
}
