//go:build long

package statuslaw

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"pando/internal/cli/clientcmd"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
)

// correctLines has the commands whose arguments in the help do not make a line that writes. A word in
// capitals is a kind, for which attempt.draw makes a key, a user or a file.
var correctLines = map[string]string{
	"mk": "NEW VALUE", "mkdir": "NEW", "setdir": "KEY", "rmdir": "KEY", "rm": "-r DIR",
	"cp": "-r DIR NEW", "mv": "-r DIR NEW", "import": "--prune --to DIR FILE", "undo": "DIR --before INDEX",
	"mirror": "--once --prune SOURCE DESTINATION", "share": "--keep v2 DIR",
	"backup": "NEW", "restore": "BACKUP --data-dir NEW",
	"recover": "BACKUP --data-dir DATA-DIR", "rejoin": "PEER-URL --data-dir DATA-DIR",
	"lock": "--ttl 1h NEW -- touch NEW", "elect": "--ttl 1h NEW VALUE -- touch NEW",
	"member add": "NEW PEER-URL", "member update": "ID PEER-URL",
	"user add": "NEW", "user grant": "NAME --roles ROLE", "user revoke": "NAME --roles dev",
	"auth import": "ACCESS-FILE",
	"role add":    "NEW", "role grant": "NAME --path PATH --read", "role revoke": "NAME --path /a --read",
}

// removers are the commands whose purpose is to remove what they name, so no limit applies to them.
var removers = []string{"rm", "mv", "undo"}

// flagKinds gives the kind of a flag's value, by the value's name in the help. No URL is among them,
// because a slip could turn another word into a host name.
var flagKinds = map[string]string{"seconds": "NUMBER", "index": "INDEX", "value": "v", "directory": "NEW"}

// slipsPerSeed is how many lines with a slip each command gets from one seed.
const slipsPerSeed = 2

func TestStatusLaw(t *testing.T) {
	duration, err := time.ParseDuration(cmp.Or(os.Getenv("PANDO_TEST_STATUS_TIME"), "0"))
	must.Succeed(t, err)
	end, all := time.Now().Add(duration), writers(t)
	for seed := seeds.Of(t); !t.Failed(); seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random, at := rand.New(rand.NewPCG(seed, 0)), &stage{t: t}
			for _, c := range all {
				c.try(at, random, nil)
				for _, i := range random.Perm(len(slips))[:slipsPerSeed] {
					c.try(at, random, slips[i])
				}
			}
		})
		if time.Now().After(end) {
			return
		}
	}
}

// command is a command that writes.
type command struct {
	name    string
	pattern []string   // the kinds of the words in a correct line
	flags   [][]string // the flags that may be added, each with the kind of its value
	v3      bool       // it takes --v3
}

// helpEntry matches a flag in a command's help, and the name of its value.
var helpEntry = regexp.MustCompile(`(?m)^  (?:-\w, )?(--[\w-]+)(?: <(.+)>)?`)

func writers(t *testing.T) (all []command) {
	for _, row := range clientcmd.Rows() {
		name, words := row.Name, row.Words
		if row.Local || slices.Contains(clitest.ReadOnly, name) || name == "exec-watch" { // which never ends
			continue
		}
		line := cmp.Or(correctLines[name], strings.NewReplacer("[", "", "]", "").Replace(words))
		c := command{name: name, pattern: strings.Fields(line), flags: [][]string{nil}}
		help, common, _ := strings.Cut(server.Pando(t, strings.Fields(name+" --help")...), "Common flags")
		c.v3 = slices.Contains(strings.Fields(common), "--v3")
		for _, entry := range helpEntry.FindAllStringSubmatch(help, -1) {
			switch flag, value := entry[1], entry[2]; {
			case flag == "--force", flag == "--listen", slices.Contains(c.pattern, flag): // --listen never ends
			case value == "":
				c.flags = append(c.flags, []string{flag})
			case flagKinds[value] != "":
				c.flags = append(c.flags, []string{flag, flagKinds[value]})
			}
		}
		all = append(all, c)
	}
	return all
}

// try runs the command once. Without a slip it has to succeed, or the slips would prove nothing.
func (c command) try(at *stage, random *rand.Rand, slip func(*attempt)) {
	a := at.newAttempt(random, c.name, c.v3 && random.IntN(2) == 0)
	kinds := c.pattern
	if slip != nil {
		kinds = slices.Concat(c.flags[random.IntN(len(c.flags))], kinds)
	}
	for _, kind := range kinds {
		a.line = append(a.line, a.draw(kind))
	}
	if slip != nil {
		slip(a)
	}
	before := a.observe()
	a.run()
	if slip == nil && a.status != 0 {
		a.t.Errorf("%v\nwant status 0. Does the command need a row in correctLines?", a)
	}
	if err := a.judge(before, a.observe()); err != nil {
		a.t.Errorf("%v\n%v", a, err)
	}
}

var slips = []func(*attempt){
	(*attempt).addWord, (*attempt).emptyWord, (*attempt).dropWord, (*attempt).repeatWord, (*attempt).spoilSource,
}

func (a *attempt) addWord() {
	a.line = slices.Insert(a.line, a.random.IntN(len(a.line)+1), a.draw("NEW"))
}

// emptyWord leaves the trace in place, so the command must fail. Only a value may be empty.
func (a *attempt) emptyWord() {
	if len(a.line) == 0 {
		a.line = append(a.line, a.draw("NEW"))
	}
	w := &a.line[a.random.IntN(len(a.line))]
	w.text, w.trace = "", "an empty "+w.kind
	if w.kind == "VALUE" {
		w.trace = ""
	}
}

// dropWord keeps --once, without which a command rightly runs for ever.
func (a *attempt) dropWord() {
	if i := a.random.IntN(len(a.line) + 1); i < len(a.line) && a.line[i].text != "--once" {
		a.line = slices.Delete(a.line, i, i+1)
	}
}

// repeatWord adds a second word of the same kind. A flag's value is repeated together with its flag.
func (a *attempt) repeatWord() {
	if len(a.line) == 0 {
		return
	}
	i := a.random.IntN(len(a.line))
	again := []word{a.draw(a.line[i].kind)}
	if again[0].text != a.line[i].text {
		a.line[i].trace = cmp.Or(a.line[i].trace, a.line[i].text)
	}
	if i > 0 && a.line[i-1].isFlag() {
		again = []word{a.line[i-1], again[0]}
	}
	a.line = slices.Insert(a.line, i+1, again...)
}

// spoilSource makes the source empty, cut or foreign. A line without a source gets another word.
func (a *attempt) spoilSource() {
	i := slices.IndexFunc(a.line, func(w word) bool {
		return slices.Contains([]string{"FILE", "BACKUP", "SOURCE", "v2"}, w.kind)
	})
	if i < 0 {
		a.addWord()
		return
	}
	switch w := &a.line[i]; w.kind {
	case "v2": // the side of a share that has the keys
		w.text = "v3"
	case "SOURCE":
		other := a.draw([]string{"NEW", "KEY", "FOREIGN"}[a.random.IntN(3)])
		w.text, w.trace = a.urlOf(other.text), other.trace
	default:
		whole := a.readFile(w.text)
		spoiled := []string{"", "{}", "404: Not Found\n", whole[:a.random.IntN(len(whole))]}
		a.writeFile(w.text, spoiled[a.random.IntN(len(spoiled))])
		w.trace = ""
	}
}

// judge holds a command that has run to the law.
func (a *attempt) judge(before, after facts) error {
	if a.status != 0 {
		return wantNoChange(before, after)
	}
	sent := a.tap.recorded()
	traces := sent + a.stdout + fmt.Sprint(changes(before, after))
	for _, w := range a.line {
		if !strings.Contains(traces, w.trace) {
			return fmt.Errorf("want a failure, or %q in a request, the output or a change", w.trace)
		}
		if w.isFlag() && len(w.text) > 2 && strings.Contains(sent, w.text) {
			return fmt.Errorf("the flag %s was sent as a name or a value; want a failure", w.text)
		}
	}
	if slices.Contains(removers, a.command) || a.hasFlag("--end") {
		return nil
	}
	return wantFewRemovals(before, after)
}

func wantNoChange(before, after facts) error {
	if changed := changes(before, after); len(changed) > 0 {
		return fmt.Errorf("want no change after a failure, but these have changed: %.500s", fmt.Sprint(changed))
	}
	return nil
}

// changes returns the names of the facts that differ.
func changes(before, after facts) (names []string) {
	all := maps.Clone(before)
	maps.Copy(all, after)
	for name := range all {
		if before[name] != after[name] {
			names = append(names, name)
		}
	}
	return names
}

// wantFewRemovals applies the limit on removals to each of the test's directories.
func wantFewRemovals(before, after facts) error {
	removed := map[string]int{}
	for name := range before {
		dir, _, inDir := strings.Cut(name, "/key")
		if _, stays := after[name]; inDir && !stays {
			removed[dir]++
		}
	}
	for dir, n := range removed {
		if n > keysPerDir/2 {
			return fmt.Errorf("%d of the %d keys in %s were removed; want at most half", n, keysPerDir, dir)
		}
	}
	return nil
}
