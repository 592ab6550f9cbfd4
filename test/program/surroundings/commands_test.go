//go:build long

package surroundings

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// row is the main line of a command. A command without a row gets the arguments in its help, and has
// to work in every surrounding that serves its API.
type row struct {
	line    string  // the arguments; trial.expand knows the words in capitals
	needs   feature // beyond its API
	prints  string  // is part of an output that differs from cluster to cluster; "": all output is compared
	follows bool    // runs until Ctrl-C, while the test changes KEY
	anySize bool    // its bytes depend on the cluster's past
	prepare func(*trial)
}

var rows = map[string]row{
	"mk": {line: "NEW VALUE"}, "rm": {line: "-r DIR"}, "mkdir": {line: "NEW"}, "setdir": {line: "KEY"},
	"rmdir": {line: "KEY"}, "updatedir": {line: "--ttl 1h DIR"},
	"cp": {line: "-r DIR NEW"}, "mv": {line: "-r DIR NEW"},
	"import": {line: "--to DIR FILE"},
	"diff":   {line: "DIR URL/DIR"},
	"lock":   {line: "NAME -- echo locked"}, "elect": {line: "NEW VALUE -- echo elected"},

	"watch":      {line: "--forever -r --after-index INDEX DIR", follows: true},
	"exec-watch": {line: "--serial -r --after-index INDEX DIR -- printenv ETCD_WATCH_VALUE", follows: true},
	"mirror":     {line: "--prune URL/DIR URL/NEW", follows: true},

	"undo":    {line: "--yes --before INDEX DIR", needs: pandoRoutes, prints: "1 removed"},
	"history": {needs: pandoRoutes | memberAccess, prints: "KEY"},
	"top":     {line: "--once", needs: pandoRoutes | memberAccess, prints: "REQUESTS"},
	"share":   {line: "NEW", needs: pandoRoutes, prints: "NEW"},
	"backup":  {line: "backup.snap", needs: pandoRoutes, prints: "backup.snap", anySize: true},
	"bench":   {line: "put --count 3 --keys 1 --prefix /bench", prints: "requests"},

	"status":         {needs: etcdRoutes | memberAccess, prints: "No problems"},
	"cluster-health": {needs: memberAccess, prints: "cluster is healthy"},
	"health":         {needs: etcdRoutes},
	"migrate check":  {needs: v3API | etcdRoutes | memberAccess, prints: "etcd"},
	"migrate status": {needs: pandoRoutes | memberAccess, prints: "leader"},
	"migrate finish": {needs: pandoRoutes, prints: "etcd"},

	"member list":   {prints: "127.0.0.1"},
	"member add":    {line: "second PEER-URL", prints: "second="},
	"member update": {line: "ID PEER-URL", prints: "ID", prepare: (*trial).addLearner},
	"member remove": {prints: "ID", prepare: (*trial).addLearner},

	"user list": {prints: "NAME"}, "user add": {line: "NAME:pw", prepare: func(*trial) {}},
	"user grant": {line: "NAME --roles root"}, "user revoke": {line: "NAME --roles NAME"},
	"role list": {prints: "NAME"}, "role add": {prepare: func(*trial) {}},
	"role grant": {line: "NAME --path /b --read"}, "role revoke": {line: "NAME --path /a --read"},
	"auth who":     {needs: pandoRoutes},
	"auth export":  {needs: pandoRoutes, prints: "roles:"},
	"auth import":  {needs: pandoRoutes, prints: "v2 role NAME", prepare: (*trial).writeAccessFile},
	"auth status":  {needs: pandoRoutes}, // etcd 3.4 has no such call in v3
	"auth enable":  {prepare: (*trial).disableAuthLater},
	"auth disable": {line: "-u root:pw", prepare: (*trial).enableAuth},
}

// secondRows are for commands that can have the surrounding on either side. LEADER is a URL past it.
var secondRows = map[string]row{
	"mirror": {line: "--prune URL/DIR LEADER/NEW", follows: true},
}

// readers are the commands that change nothing behind the surrounding.
var readers = append([]string{"export", "backup", "health", "exec-watch"}, clitest.ReadOnly...)

// noClients are the commands that take no endpoints.
var noClients = []string{
	"serve", "local", "token", "cert", "env", "restore", "recover", "rejoin", "inspect", "dump-log", "help", "version", "completion",
}

// command is a row with what the help says.
type command struct {
	row
	name string
	v3   bool // it takes --v3
}

// isAbout reports whether the command's first word is one of the subjects.
func (c command) isAbout(subjects ...string) bool {
	return slices.Contains(subjects, strings.Fields(c.name)[0])
}

func (c command) isAboutAccounts() bool { return c.isAbout("user", "role", "auth") }

var (
	listedCommand = regexp.MustCompile(`(?m)^  (\S+(?: \S+)?)  `)
	usageWords    = regexp.MustCompile(`(?m)^usage: .* \[flags\] (.*)`)
	takesV3       = regexp.MustCompile(`(?m)^  (-.* )?--v3( |$)`)
)

func readCommands(t *testing.T) (all []command) {
	for _, listed := range listedCommand.FindAllStringSubmatch(server.Pando(t, "help", "commands"), -1) {
		c := command{row: rows[listed[1]], name: listed[1]}
		if c.isAbout(noClients...) {
			continue
		}
		if c.isAboutAccounts() && !need.IsFull() { // they are nearly half of the runs, and much alike
			continue
		}
		help := server.Pando(t, strings.Fields("help "+c.name)...)
		if usage := usageWords.FindStringSubmatch(help); usage != nil && !strings.Contains(usage[1], "--") {
			c.line = cmp.Or(c.line, strings.NewReplacer("[", "", "]", "").Replace(usage[1]))
		}
		c.v3 = takesV3.MatchString(help)
		if second, exists := secondRows[c.name]; exists {
			all = append(all, command{second, c.name, c.v3})
		}
		if !slices.Contains(readers, c.name) {
			c.needs |= writeAccess
		}
		all = append(all, c)
	}
	if !slices.ContainsFunc(all, func(c command) bool { return c.name == "get" && c.line == "KEY" && c.v3 }) {
		t.Fatal("the help has changed its form: it does not show that get takes KEY and --v3")
	}
	// A new member takes the quorum away, so that command comes last.
	i := slices.IndexFunc(all, func(c command) bool { return c.name == "member add" })
	return slices.Concat(all[:i], all[i+1:], all[i:i+1])
}

// runCommands runs each command in each of its APIs, and passes the outcome to check.
func (p *place) runCommands(all []command, check func(*trial, outcome)) {
	p.addRoot()
	for i, c := range all {
		for _, v3 := range p.apis() {
			if v3 && !c.v3 {
				continue
			}
			p.Run(fmt.Sprintf("%s --v3=%t", c.name, v3), func(t *testing.T) {
				tr := newTrial(t, p, c, v3, fmt.Sprint("row", i))
				got := tr.run()
				t.Logf("status %d, %v", got.status, got.cost)
				check(tr, got)
			})
		}
	}
}

func TestCommands(t *testing.T) {
	serveNames(t)
	all, expected := readCommands(t), map[string]outcome{}
	t.Run(direct.name, func(t *testing.T) {
		direct.start(t).runCommands(all, func(tr *trial, got outcome) {
			if got.cost.requests == 0 {
				tr.Fatalf("%v\nwant a request. Does the command need a row, or belong in noClients?", got)
			}
			if err := tr.judge(got, got); err != nil {
				tr.Errorf("%v\n%v", got, err)
			}
			expected[tr.name] = got
		})
	})
	inCI := []string{"balancer", "gateway with a page", "Compose", "etcd's gRPC proxy"}
	inEach(t, inCI, func(p *place) {
		p.runCommands(all, func(tr *trial, got outcome) {
			want, known := expected[tr.name]
			if !known {
				tr.Fatal("the command has not run at the direct server, which -run has to select too")
			}
			if err := tr.judge(got, want); err != nil {
				tr.Errorf("%v\n%v", got, err)
			}
		})
	})
}

// judge compares the outcome in a surrounding with the outcome at the direct server.
func (tr *trial) judge(got, want outcome) error {
	lacking := tr.lacksSomething()
	switch {
	case got.status < 0:
		return errors.New("want the command to end by itself")
	case got.status != 0 && !lacking:
		return errors.New("want status 0. Does the command lack a row, or does its row lack a need?")
	case got.status != 0 && got.stdout+got.stderr == "":
		return errors.New("want a reason for the failure")
	case got.status != 0:
		return sameFacts(got.after, got.before)
	case tr.command.prints == "" && masked(got.stdout) != masked(want.stdout):
		return fmt.Errorf("want the output %.500q", want.stdout)
	case !strings.Contains(got.stdout, tr.expand(tr.command.prints)):
		return fmt.Errorf("want %q in the output", tr.expand(tr.command.prints))
	}
	if !lacking {
		if err := tr.checkWarnings(got, want); err != nil {
			return err
		}
	}
	if err := tr.checkCost(got.cost, want.cost); err != nil {
		return err
	}
	return sameFacts(got.after, want.after)
}

func (tr *trial) lacksSomething() bool {
	needs := tr.command.needs
	switch {
	case !tr.command.isAboutAccounts():
	case tr.v3:
		needs |= writeAccess // a read-only proxy does not list v3's accounts either
	default:
		needs |= etcdRoutes
	}
	return needs&tr.place.lacksAt(tr.v3) != 0
}

// varying matches URLs, indexes and times, with the spaces that align them.
var varying = regexp.MustCompile(`http://\S+| *\d+`)

// masked also sorts the lines, because etcd lists a directory in any order.
func masked(output string) string {
	return strings.Join(slices.Sorted(strings.Lines(varying.ReplaceAllString(output, "0"))), "")
}

func (tr *trial) checkWarnings(got, want outcome) error {
	for line := range strings.Lines(got.stderr) {
		if strings.HasPrefix(line, "note: ") { // a command omits a note that would delay it
			continue
		}
		if tr.place.warns != nil && tr.place.warns.MatchString(line) {
			continue
		}
		if !strings.Contains(masked(want.stderr), masked(line)) {
			return fmt.Errorf("want no such line on standard error: %q", line)
		}
	}
	return nil
}

// checkCost allows for requests that are repeated at another member, and for a gateway's headers and
// pages. It does not allow for another transfer of the large value.
func (tr *trial) checkCost(got, direct cost) error {
	limit := cost{requests: 3*direct.requests + 2, bytes: direct.bytes + largeValue*3/4}
	if tr.command.anySize {
		limit.bytes = got.bytes
	}
	if got.requests > limit.requests || got.bytes > limit.bytes {
		return fmt.Errorf("want at most %v, because the direct server takes %v", limit, direct)
	}
	return nil
}

func sameFacts(got, want facts) error {
	if !maps.Equal(got, want) {
		return fmt.Errorf("the cluster has %v\nwant %v", got, want)
	}
	return nil
}
