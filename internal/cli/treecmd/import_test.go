package treecmd_test

import (
	"fmt"
	"strings"
	"testing"

	"pando/internal/cli/account"
	"pando/test/harness/clitest"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// refuses checks that a command fails with a text, and that the keys of both APIs stay as they are.
func refuses(t *testing.T, s *server.Server, line string, texts ...string) {
	t.Helper()
	all := func() string { return clitest.Run(t, s, "export --format yaml /") + clitest.Run(t, s, "ls --v3 -r /") }
	before := all()
	clitest.Says(t, 4, clitest.At(s.Endpoint, line), texts...)
	if after := all(); after != before {
		t.Errorf("%s has changed the keys from\n%s\nto\n%s", line, before, after)
	}
}

// wantKeys checks which of some keys and directories exist.
func wantKeys(t *testing.T, s *server.Server, api string, exist map[string]bool) {
	t.Helper()
	for key, want := range exist {
		if _, said, err := clitest.Try(t, s.Endpoint, api+" ls "+key); (err == nil) != want {
			t.Errorf("ls %s: %v %s; want it to exist: %t", key, err, said, want)
		}
	}
}

func TestOnlyAnExportPrunesHiddenKeys(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{})
	clitest.Run(t, s, "set /app/a 1", "set /app/_old 1", "set /app/gone/_lock 1", "set /app/gone/k 1")
	export := clitest.Saved(t, clitest.Run(t, s, "export /app"))
	commented := clitest.Saved(t, `{"a": 1, "_comment": "x"}`)
	clitest.Run(t, s, "set /app/_lock held", "import --prune --to /app "+commented)
	wantKeys(t, s, "", map[string]bool{"/app/_lock": true, "/app/gone/_lock": true, "/app/gone/k": false})
	clitest.Says(t, 0, clitest.At(s.Endpoint, "import --atomic --prune --to /app "+commented), "0 removed")
	refuses(t, s, "import --prune --to /app "+clitest.Saved(t, `{"a": {"b": 1}, "gone": 1}`), "spares /app/gone/_lock")

	clitest.Run(t, s, "set /_ns/a 1", "set /_ns/b 1", "set /_ns/_lock 1", "import --prune --to /_ns "+commented)
	wantKeys(t, s, "", map[string]bool{"/_ns/_lock": true, "/_ns/b": false})

	clitest.Run(t, s, "import --prune "+export)
	wantKeys(t, s, "", map[string]bool{"/app/_lock": false, "/app/_old": true})
}

// Neither a mirror nor a restricted user sees the hidden keys that keep a directory.
func TestASurplusDirectoryWithAHiddenKeyStays(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--bcrypt-cost=4"}})
	fill := []string{"set /app/a 1", "set /app/gone/deep/_lock 1", "set /app/gone/k 1", "set /app/only/_lock 1"}
	after := map[string]bool{"/app/gone/deep/_lock": true, "/app/only/_lock": true, "/app/gone/k": false}
	clitest.Run(t, s, fill...)
	clitest.Run(t, s, "set /source/a 1")
	clitest.Launch(t, "mirror", "--prune", s.Endpoint+"/source", s.Endpoint+"/app").AwaitLog(t, "0 changed, 1 removed")
	wantKeys(t, s, "", after)

	s = server.Start(t, server.Options{Args: []string{"--bcrypt-cost=4"}})
	clitest.Run(t, s, fill...)
	accounts := account.RegistryOf(clitest.SpaceOf(t, s, false, "root"))
	addUser(t, accounts, "app", "/app/*")
	enableAuth(t, accounts)
	file := clitest.Saved(t, `{"a": 1}`)
	clitest.Says(t, 4, clitest.At(s.Endpoint, "-u app:pw import --atomic --prune --to /app "+file), "or has names that begin with _")
	clitest.Says(t, 0, clitest.At(s.Endpoint, "-u app:pw import --prune --to /app "+file), "0 changed, 1 removed")
	wantKeys(t, s, "-u app:pw", after)
}

func TestImportFindsTheWrongKindBeforeItWrites(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	clitest.Run(t, s, "set /app/dir/k 1", "set /app/key 1", "set /app/key.old 1")
	for file, want := range map[string]string{
		`{"app": {"a": 1, "dir": 1}}`:                                                 "Not a file",
		`{"app": {"a": 1, "key": {"k": 1}}}`:                                          "Not a directory",
		`[{"key": "/app/a", "value": "1"}, {"key": "/app/key/deep/k", "value": "1"}]`: "Not a directory",
	} {
		refuses(t, s, "import "+clitest.Saved(t, file), want, "needs --prune")
	}
	clitest.Run(t, s, "import --if-absent "+clitest.Saved(t, `{"app": {"dir": 1, "key.old2": 1}}`))
}

func TestPruningTheRoot(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{})
	clitest.Run(t, s, "set /app/a 1", "set --v3 /app/a 1", "set /_locks/held 1")
	for _, format := range []string{"json", "yaml"} {
		export := clitest.Saved(t, clitest.Run(t, s, "export --format "+format+" /"))
		for _, flags := range []string{"", " --atomic"} {
			clitest.Run(t, s, "import --prune "+export+flags, "set /junk/a 1", "set /_new/lock 1")
			refuses(t, s, "import --prune "+export+flags, "/junk", "--force")
			clitest.Run(t, s, "import --prune --force "+export+flags)
			wantKeys(t, s, "", map[string]bool{"/junk": false, "/app/a": true, "/_new/lock": true})
		}
	}
	nested := clitest.Saved(t, `{"app": {"b": 1}}`)
	for _, api := range []string{"--v3=false", "--v3"} {
		flat := clitest.Saved(t, clitest.Run(t, s, api+" export --format flat /"))
		clitest.Run(t, s, api+" set /team/a 1")
		refuses(t, s, api+" import --prune --force --to / "+flat, "/team", "--format json or yaml")
		refuses(t, s, api+" import --prune --force --to / "+nested, "/team", "Omit --to")
		clitest.Run(t, s, api+" import --prune --force "+nested)
		wantKeys(t, s, api, map[string]bool{"/team/a": true, "/app/a": false, "/app/b": true})
	}
}

func TestImportLeavesNoKeyThatWouldVanish(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{})
	file := clitest.Saved(t, "beta: \"on\"\nnew: 1\n")
	for _, api := range []string{"--v3=false", "--v3"} {
		clitest.Run(t, s, api+" set --ttl 1h /flags/beta on")
		refuses(t, s, api+" import --atomic --prune --to /flags "+file, "/flags/beta", "pando set", "--if-absent")
		clitest.Says(t, 1, clitest.At(s.Endpoint, api+" diff /flags "+file), "~ /flags/beta")

		// An export knows that the key expires, or cannot know it.
		for _, format := range []string{"json", "flat", "yaml"} {
			export := clitest.Saved(t, clitest.Run(t, s, api+" export --format "+format+" /flags"))
			clitest.Run(t, s, api+" import "+export, api+" diff /flags "+export)
		}
		clitest.Run(t, s, api+" set /flags/beta on", api+" import --to /flags "+file)
	}
}

func TestImportPutsNoQueueIntoAYoungerCluster(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	queue := clitest.Saved(t, `{"a": 1, "00000000000000000900": "job"}`)
	refuses(t, s, "import --to /queue "+queue, "pando restore", "--force")
	refuses(t, s, "import --dry-run --to /queue "+queue, "pando restore")
	clitest.Run(t, s, "import --force --to /queue "+queue, "import --to /queue "+queue)

	waiter := clitest.Saved(t, `[{"key": "/lock/00000000000000000900", "value": "", "ttl": 60}]`)
	clitest.Run(t, s, "import "+waiter)

	clitest.Run(t, s, "import --to /log "+clitest.Saved(t, `{"01799000000000000000": "named after a time"}`))

	// These writes take the index past their own names.
	first := server.Put(t, s.Endpoint, "/k", "").Index
	var jobs []string
	for i := range uint64(3) {
		jobs = append(jobs, fmt.Sprintf(`"%020d": "job"`, first+1+i))
	}
	clitest.Run(t, s, "import --to /short "+clitest.Saved(t, "{"+strings.Join(jobs, ",")+"}"))
}

func TestCopiesAtEtcdSayThatHiddenNamesAreMissing(t *testing.T) {
	need.Long(t)
	need.Test(t, need.Program("etcd"))
	t.Parallel()
	s := server.Start(t, server.Options{Binary: "etcd", Args: []string{"--enable-v2"}})
	clitest.Run(t, s, "set /app/a 1")
	for _, line := range []string{"export /app", "cp -r /app /copy"} {
		clitest.Says(t, 0, clitest.At(s.Endpoint, line), "etcd cannot list", "pando restore DIR")
	}
	if _, said, err := clitest.Try(t, s.Endpoint, "export /app/a"); err != nil || said != "" {
		t.Errorf("the export of one key: %v, %q; want no warning", err, said)
	}
}
