//go:build long

package clients

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pando/client"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
)

// Pando's etcdctl and Debian's get the same random commands, each at a server of its own.
// PANDO_TEST_COMMANDS says how many.
func TestEtcdctlTwins(t *testing.T) {
	t.Parallel()
	commands, err := strconv.Atoi(cmp.Or(os.Getenv("PANDO_TEST_COMMANDS"), "300"))
	must.Succeed(t, err)
	random := script{seeds.Rand(t)}
	ours, theirs := startTwin(t, server.Build(t)), startTwin(t, "etcdctl")
	succeeded := 0
	for range commands {
		c := random.command()
		got := ours.run(c)
		if c.removesByDots() { // docs/reference/compatibility.md has this difference
			if got.status != 1 || got.tree != theirs.tree() {
				t.Errorf("%q was not refused: %+v", c, got)
			}
		} else if want := theirs.run(c); got != want {
			t.Errorf("%q\n got %+v\nwant %+v", c, got, want)
		}
		if got.tree != theirs.tree() {
			t.Fatal("the servers are no longer twins")
		}
		if got.status == 0 {
			succeeded++
		}
	}
	t.Logf("%d of %d commands succeeded", succeeded, commands)
	if succeeded < commands/10 {
		t.Error("too few commands succeeded to prove much")
	}
}

// keyCommand is a call of etcdctl. In words, KEY stands for key, VALUE for value, and INDEX for the
// key's modified index.
type keyCommand struct{ user, format, words, key, value string }

func (c keyCommand) removesByDots() bool {
	return strings.HasPrefix(c.words, "rm -r") && regexp.MustCompile(`(^|/)(\.\.(/|$)|\./*$)`).MatchString(c.key)
}

// script makes up the commands of a shell script that joins its keys carelessly.
type script struct{ *rand.Rand }

func (s script) pick(from ...string) string { return from[s.IntN(len(from))] }

func (s script) command() keyCommand {
	return keyCommand{
		user: s.pick("root", "app"), format: s.pick("simple", "simple", "extended", "json"),
		key: s.key(), value: s.pick("1", "1", "2", "", "a b&c=%+;", "é\n<x>"),
		words: s.pick(
			"get KEY", "get --quorum KEY", "ls KEY", "ls -r -p --sort KEY",
			"set KEY VALUE", "set KEY VALUE", "set --ttl 9999 KEY VALUE",
			"set --swap-with-value 1 KEY VALUE", "set --swap-with-index INDEX KEY VALUE",
			"mk KEY VALUE", "mk --in-order KEY VALUE", "update KEY VALUE",
			"mkdir KEY", "setdir KEY", "updatedir --ttl 9999 KEY", "rmdir KEY",
			"rm KEY", "rm --dir KEY", "rm -r KEY", "rm -r KEY", "rm --with-value 1 KEY", "rm --with-index INDEX KEY",
			"watch KEY", "watch --recursive KEY"),
	}
}

// key never climbs above the root, where etcd's client would leave the keys API.
func (s script) key() string {
	key := s.pick("/", "/", "/", "", "//", "./") + s.pick("app", "app", "app", "app", "other")
	for range (s.IntN(5) + 1) / 2 {
		name := s.pick("a", "a", "b", s.pick("_h", "x y", "%2F", "q?r#s", "..c", "é", "+&;", "*"))
		key += s.pick("/", "/", "/", "//", "//", "/./", "/x/../") + name
	}
	return key + s.pick("", "", "", "", "", "/", "/", "//", "/.", "/..")
}

// twin is an etcdctl with its server.
type twin struct {
	*testing.T
	program, endpoint string
	root              *client.Client
}

func startTwin(t *testing.T, program string) twin {
	s := server.Start(t, server.Options{Client: server.FreeAddr(t), Args: []string{"--bcrypt-cost=4"}})
	clitest.Run(t, s, "user add root:pw", "user add app:pw", "role add app", "role add guest",
		"role grant app --rw --path /app/*", "user grant app --roles app", "auth enable")
	root, err := client.New(client.Config{
		Endpoints: []string{s.Endpoint}, Username: "root", Password: "pw", Timeout: server.Patience,
	})
	must.Succeed(t, err)
	return twin{t, program, s.Endpoint, root}
}

// outcome is all that a command has printed and done.
type outcome struct {
	status               int
	stdout, stderr, tree string
}

func (tw twin) run(c keyCommand) outcome {
	args := slices.Concat(server.PatientFlags, []string{"--endpoints", tw.endpoint, "-u", c.user + ":pw", "-o", c.format})
	for word := range strings.FieldsSeq(c.words) {
		switch word {
		case "KEY":
			args = append(args, c.key)
		case "VALUE":
			args = append(args, c.value)
		case "INDEX":
			args = append(args, fmt.Sprint(tw.indexOf(c.key)))
		case "watch":
			args = append(args, tw.watchThatEnds(c.key)...)
		default:
			args = append(args, word)
		}
	}
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(server.Context(tw), tw.program, args...)
	cmd.Args[0], cmd.Env = "etcdctl", append(os.Environ(), "ETCDCTL_API=2")
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	if cmd.ProcessState.ExitCode() < 0 {
		tw.Fatalf("%s %q: %v", tw.program, c, err)
	}
	return outcome{cmd.ProcessState.ExitCode(), timeless(stdout.String()), stderr.String(), tw.tree()}
}

// indexOf returns a key's modified index, or 1 if the key is missing.
func (tw twin) indexOf(key string) uint64 {
	r, err := tw.root.Get(tw.Context(), path.Clean("/"+key), client.GetOptions{})
	if err != nil {
		return 1
	}
	return r.Node.ModifiedIndex
}

// watchThatEnds writes a key, or a key in that directory, and returns the words that watch for the
// change. If the key cannot be written, a watch would never end, so the words only list it.
func (tw twin) watchThatEnds(key string) []string {
	key = path.Clean("/" + key)
	r, err := tw.root.Set(tw.Context(), key, "1", client.SetOptions{})
	isDir := client.IsCode(err, client.CodeNotFile)
	if isDir {
		r, err = tw.root.Set(tw.Context(), key+"/a", "1", client.SetOptions{})
	}
	if err != nil {
		return []string{"ls"}
	}
	return []string{"watch", fmt.Sprint("--recursive=", isDir), "--after-index", fmt.Sprint(r.Index - 1)}
}

// tree returns the server's index and all its keys.
func (tw twin) tree() string {
	r, err := tw.root.Get(tw.Context(), "/", client.GetOptions{Recursive: true, Hidden: true})
	must.Succeed(tw, err)
	text, err := json.Marshal(r.Node)
	must.Succeed(tw, err)
	return fmt.Sprint(r.Index, " ", timeless(string(text)))
}

var times = regexp.MustCompile(`("expiration":|"ttl":|TTL: )("[^"]*"|[1-9]\d*)`)

// timeless hides when a key expires, but not whether it does.
func timeless(text string) string { return times.ReplaceAllString(text, "${1}T") }
