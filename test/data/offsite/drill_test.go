//go:build long

package offsite

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/bucket"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

const drillRecipe = "For a drill, run `pando restore"

// awaitSigns waits until an idle cluster has left more signs of life than a restore watches for.
func awaitSigns(t testing.TB, b *bucket.Bucket) {
	t.Helper()
	before := len(b.Objects("alive"))
	poll(t, "signs of life", func() bool { return len(b.Objects("alive")) > before+4 })
}

func expectWaiting(t testing.TB, s *server.Server) {
	t.Helper()
	if files, _ := os.ReadDir(s.Dir); len(files) > 0 || !s.Running() {
		t.Errorf("the staging machine has ended, or has %v", files)
	}
}

// One staging machine even has the name of a member that is down.
func TestStagingDoesNotJoinProduction(t *testing.T) {
	t.Parallel()
	b := bucket.Start(t)
	production := managed.Start(t, 3, b.Flags()...)
	token := production[0].Token(t)
	members := func() []string { // their IDs
		return regexp.MustCompile(`(?m)^[0-9a-f]{8,16}\b`).FindAllString(production[0].Pando(t, "member", "list"), -1)
	}
	poll(t, "three voters", func() bool {
		return !strings.Contains(production[0].Pando(t, "member", "list"), "role=")
	})
	lost := production[2]
	lost.Kill()
	before := members()

	flags := b.Flags("--restore=latest")
	poll(t, "a base", func() bool { return b.Objects("base") != nil })
	staging := []*managed.Member{
		managed.Launch(t, server.Options{Name: "s1", Bootstrap: []string{"--init"}, Args: flags}),
		managed.Join(t, lost.Name, token, flags...),
	}
	for _, m := range staging {
		m.AwaitLog(t, "nothing is restored", drillRecipe)
	}
	awaitSigns(t, b)
	for _, m := range staging {
		expectWaiting(t, m.Server)
	}
	if after := members(); len(before) != 3 || !slices.Equal(after, before) {
		t.Fatalf("the members have changed from %v to %v", before, after)
	}

	// The member itself returns with the same flag, after it has lost its disk.
	must.Succeed(t, os.RemoveAll(lost.Dir))
	lost.Options.Args = flags
	lost.Restart(t)
	lost.Await(t)
}

// listsAwaitAnUpload delays each list of all chains until the next upload, so that a busy machine
// cannot make a leader seem silent.
func listsAwaitAnUpload() bucket.Fault {
	uploaded := make(chan struct{})
	return func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if query := r.URL.Query(); query.Get("prefix") == "pando/" && !query.Has("start-after") {
			select {
			case <-uploaded:
			case <-r.Context().Done():
			}
		}
		store.ServeHTTP(w, r)
		for waiting := r.Method == http.MethodPut; waiting; {
			select {
			case uploaded <- struct{}{}:
			default:
				waiting = false
			}
		}
	}
}

// Production is idle, and staging cannot reach the address that it advertises.
func TestStagingInAnotherNetwork(t *testing.T) {
	t.Parallel()
	b, elsewhere := bucket.Start(t), "http://"+server.FreeAddr(t)
	production := single(t, b, "--initial-advertise-peer-urls", elsewhere, "--initial-cluster", "default="+elsewhere)
	b.Fail(listsAwaitAnUpload())
	staging := server.Launch(t, server.Options{Args: b.Flags("--restore=latest")})
	staging.AwaitLog(t, "has been quiet", drillRecipe)
	awaitSigns(t, b)
	expectWaiting(t, staging)
	staging.Kill()
	b.Fail(nil)

	dir := filepath.Join(t.TempDir(), "data")
	out, _ := server.TryPando(t, "restore", b.URL, "--backup-key", b.Key, "--data-dir", dir, "--at", "latest")
	if !strings.Contains(out, "without --backup-url") {
		t.Errorf("no note about a drill: %s", out)
	}
	drill := server.Start(t, server.Options{Dir: dir})
	expectValue(t, drill, "first")
	server.Put(t, drill.Endpoint, "/k", "staging")
	drill.Kill()
	if got := inspect(t, b); len(got.Timelines) != 1 || failures(t, production) > 0 {
		t.Fatalf("the drill has left a trace: %+v", got)
	}

	// A copy that gets production's URL after all does not become the latest state.
	drill = server.Start(t, server.Options{Dir: dir, Args: b.Flags()})
	production.AwaitLog(t, "another cluster writes")
	server.Until(t, "production's next chain", func() bool { return strings.Count(production.Log(), "began a chain") > 1 })
	awaitUpload(t, drill)
	if out, status := server.TryPando(t, "inspect", b.URL, "--backup-key", b.Key); status == 0 || !strings.Contains(out, "alternate") {
		t.Errorf("status %d: %s", status, out)
	}
}
