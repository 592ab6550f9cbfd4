package undo

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/test/harness/need"
)

// plans hold for both planners: NewPlan, and planOf of the web page.
//
// A state is a list of KEY=VALUE and DIRECTORY/, of ttl:KEY for what expires, and of share:DIRECTORY.
// The steps are the requests, sorted: a directory that comes with its keys takes none.
var plans = []struct {
	name, then, now string
	want            outcome
}{
	{"no change", "/d/ /d/a=1", "/d/ /d/a=1", outcome{}},
	{"keys", "/a=1 /b=1 /e=", "/b=2 /c=1 /e=1", outcome{Steps: "+/a=1 -/c=1 ~/b=1 ~/e="}},
	{"removed directories", "/d/ /d/e/ /d/e/a=1 /d/f/", "", outcome{Steps: "+/d/e/a=1 +/d/f/"}},
	{"new directories", "", "/d/ /d/e/ /d/e/a=1", outcome{Steps: "-/d/ -/d/e/ -/d/e/a=1"}},
	{"a key became a directory", "/a=1", "/a/ /a/b=2", outcome{Steps: "+/a=1 -/a/ -/a/b=2"}},
	{"a directory became a key", "/a/ /a/b=2", "/a=1", outcome{Steps: "+/a/b=2 -/a=1"}},
	{"an old lock", "/d/ /d/l=1 ttl:/d/l", "", outcome{Steps: "+/d/", LeftAlone: 1}},
	{"a new lock keeps its directory", "", "/d/ /d/a=1 /d/l=1 ttl:/d/l", outcome{Steps: "-/d/a=1", LeftAlone: 1}},
	{"a TTL at either end", "/a=1 /b=1 ttl:/a", "/a=2 /b=2 ttl:/b", outcome{LeftAlone: 2}},
	{"a directory expires", "/d/ /d/a=1 /d2=1", "/d/ /d/b=1 ttl:/d", outcome{Steps: "+/d2=1", LeftAlone: 2}},
	{"a lock is in a key's way", "/a=1", "/a/ /a/l=1 ttl:/a/l", outcome{LeftAlone: 2}},
	{"a lock is in a directory's way", "/a/ /a/b=1", "/a=1 ttl:/a", outcome{LeftAlone: 2}},
	{"shared since", "", "/s/ /s/a=1 /s2=1 share:/s", outcome{Steps: "-/s2=1", SharedSince: 1}},
	{"changed and shared since", "/s/ /s/a=1", "/s/ /s/a=2 share:/s", outcome{Steps: "~/s/a=1"}},
	{"shared all along", "/s/ share:/s", "/s/ /s/a=1 share:/s", outcome{Steps: "-/s/a=1"}},
	{"a shared key is in a directory's way", "/s/ /s/a/", "/s/ /s/a=1 share:/s", outcome{SharedSince: 1}},
	{"v3 keys below keys", "/a=1 b=1", "/a/l=1 b/c=1 ttl:/a/l", outcome{Steps: "+/a=1 +b=1 -b/c=1", LeftAlone: 1}},
}

type outcome struct {
	Steps                  string
	LeftAlone, SharedSince int
}

type state struct {
	Nodes  []*client.Node
	Timed  map[string]bool
	Shares []string
}

func stateOf(text string) state {
	s := state{[]*client.Node{}, map[string]bool{}, []string{}}
	for word := range strings.FieldsSeq(text) {
		switch mark, key, _ := strings.Cut(word, ":"); mark {
		case "ttl":
			s.Timed[key] = true
		case "share":
			s.Shares = append(s.Shares, key)
		default:
			key, value, isKey := strings.Cut(strings.TrimSuffix(word, "/"), "=")
			s.Nodes = append(s.Nodes, &client.Node{Key: key, Value: value, Dir: !isKey})
		}
	}
	return s
}

func (s state) side() *Side {
	return &Side{Nodes: keyspace.Each(keyspace.Sort(s.Nodes)), Shares: s.Shares, timedDirs: s.Timed}
}

func outcomeOf(p *Plan) outcome {
	var steps []string
	for _, c := range p.Changes {
		switch step := string(c.Sign()) + c.Node().Key; {
		case !c.Node().Dir:
			steps = append(steps, step+"="+c.Node().Value)
		case c.Then == nil || !c.Implied:
			steps = append(steps, step+"/")
		}
	}
	slices.Sort(steps)
	return outcome{strings.Join(steps, " "), p.LeftAlone, p.SharedSince}
}

func TestPlan(t *testing.T) {
	for _, c := range plans {
		p, err := NewPlan("/", stateOf(c.now).side(), stateOf(c.then).side())
		if err != nil {
			t.Fatal(err)
		}
		if got := outcomeOf(p); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}

// planInPage turns pairs of states into the JSON of a Plan each.
const planInPage = `
globalThis.document = { querySelector: () => null }; // api.js reads the marks in index.html
const { above } = await import('./undo/past.js');
const { planOf } = await import('./undo/plan.js');
const snapshot = (s) => ({
  nodes: s.Nodes, shares: s.Shares, expires: (key) => [key, ...above(key)].some((k) => s.Timed[k]),
});
console.log(JSON.stringify(JSON.parse(process.argv[1])
  .map((pair) => planOf(...pair.map(snapshot)))
  .map((p) => ({ Changes: p.steps, LeftAlone: p.kept, SharedSince: p.sharedSince }))));`

func TestPlanOfThePage(t *testing.T) {
	need.Test(t, need.Node())
	var pairs [][2]state
	for _, c := range plans {
		pairs = append(pairs, [2]state{stateOf(c.then), stateOf(c.now)})
	}
	input, err := json.Marshal(pairs)
	node := exec.Command("node", "--input-type=module", "--eval", planInPage, string(input))
	node.Dir, node.Stderr = t.TempDir(), t.Output()
	if err := errors.Join(err, os.CopyFS(node.Dir, os.DirFS("../../api/ui/page")),
		os.WriteFile(filepath.Join(node.Dir, "package.json"), []byte(`{"type":"module"}`), 0o600)); err != nil {
		t.Fatal(err)
	}
	output, err := node.Output()
	var made []*Plan
	if err := errors.Join(err, json.Unmarshal(output, &made)); err != nil {
		t.Fatal(err)
	}
	for i, c := range plans {
		if got := outcomeOf(made[i]); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}
