package treecmd_test

import (
	"fmt"
	"strings"
	"testing"

	"pando/internal/cli/account"
	"pando/test/harness/clitest"
	"pando/test/harness/server"
)

func TestADifferenceShowsTheOldValue(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	clitest.Run(t, s, "set /f/percent 10", "set /f/old \xff", "set /f/empty x")
	clitest.Run(t, s, "import --to /f "+clitest.Saved(t, `{"empty":""}`))
	file := clitest.Saved(t, `{"percent":100,"empty":1,"new":2}`)
	for line, status := range map[string]int{"diff /f " + file: 1, "import --dry-run --prune --to /f " + file: 0} {
		clitest.Says(t, status, clitest.At(s.Endpoint, "-o json "+line),
			`{"action":"change","key":"/f/percent","value":"100","prevValue":"10"}`,
			`{"action":"change","key":"/f/empty","value":"1","prevValue":""}`,
			`{"action":"remove","key":"/f/old","prevValue64":"/w=="}`,
			`{"action":"create","key":"/f/new","value":"2"}`)
		clitest.Says(t, status, clitest.At(s.Endpoint, "-o extended "+line), "+ /f/new\t2\n~ /f/percent\t100\n  was\t10\n")
	}
	undoing := fmt.Sprint(" undo --dry-run /f --before ", server.Put(t, s.Endpoint, "/f/percent", "20").Node.ModifiedIndex)
	clitest.Says(t, 0, clitest.At(s.Endpoint, "-o json"+undoing), `"value":"10","prevValue":"20"`)
	clitest.Says(t, 0, clitest.At(s.Endpoint, "-o extended"+undoing), "~ /f/percent\t10\n  was\t20\n")
}

func TestATeamReviewsAndUndoesItsOwnDirectory(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--bcrypt-cost=4"}})
	first := server.Put(t, s.Endpoint, "/flags/pay/a", "0").Node.ModifiedIndex
	accounts := account.RegistryOf(clitest.SpaceOf(t, s, false, "root"))
	addUser(t, accounts, "pay", "/flags/pay/*")
	enableAuth(t, accounts)
	file := clitest.Saved(t, `{"_comment":"ours","_notes":{"by":"us"},"a":1}`)
	importing := "-u pay:pw import --atomic --prune --to /flags/pay/ " + file
	clitest.Run(t, s, importing, "-u pay:pw diff /flags/pay/ "+file)
	clitest.Says(t, 0, clitest.At(s.Endpoint, importing), "0 created, 0 changed, 0 removed")
	clitest.Says(t, 0, clitest.At(s.Endpoint, fmt.Sprint("-u pay:pw undo --yes /flags/pay/ --before ", first+1)), "1 changed")
	clitest.Says(t, 2, clitest.At(s.Endpoint, "-u pay:pw diff /flags "+file), "Insufficient credentials")
}

func TestACopyOfAQueueWarnsOfAYoungerIndex(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	const warning = "/00000000000000000026 is named after an index"
	queue := clitest.Saved(t, `{"00000000000000000002":"a","00000000000000000026":"b","99999999999999999999":"c"}`)
	lines := func(suffix string) []string {
		return []string{"import --force --to /queue" + suffix + " " + queue, "cp -r /queue /copy" + suffix}
	}
	for _, line := range lines("") {
		clitest.Says(t, 0, clitest.At(s.Endpoint, line), warning)
	}
	clitest.Run(t, s, "import "+numbered(t, 30))
	for _, line := range lines("2") {
		if _, said, err := clitest.Try(t, s.Endpoint, line); err != nil || strings.Contains(said, warning) {
			t.Errorf("%s: %v: %s; want no warning at a higher index", line, err, said)
		}
	}
}
