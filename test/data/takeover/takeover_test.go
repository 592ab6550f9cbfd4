// Package takeover starts Pando on data directories that real etcds left behind (package fixtures) and compares what it
// serves with what those etcds answered just before they stopped: tree, indexes, times, event history, members.
package takeover

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"pando/test/harness/fixtures"
	"pando/test/harness/keys"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// archives are those with directories of the v2 API, by the etcd that wrote them.
var archives = map[string]string{"2.3.8": fixtures.Etcd238, "3.4.23": fixtures.Etcd34, "3.5.33": fixtures.Etcd35}

// each runs a test for every variant of every archive that want chooses by name.
func each(t *testing.T, want func(name string) bool, test func(t *testing.T, v fixtures.Variant, archive string)) {
	for version, archive := range archives {
		for _, v := range fixtures.Variants(t, fixtures.Unpack(t, archive)) {
			if want(v.Name) {
				t.Run(version+" "+v.Name, func(t *testing.T) {
					t.Parallel()
					test(t, v, archive)
				})
			}
		}
	}
}

// start starts Pando on a variant under the name that its etcd had.
func start(t *testing.T, v fixtures.Variant) *server.Server {
	t.Helper()
	return server.Start(t, server.Options{Dir: v.Dir, Name: "node0"})
}

// indexesOfAMove is how many indexes the first start takes: one for the member's record, and after etcd 2.3 one
// for the record that keeps v3 closed.
func indexesOfAMove(archive string) uint64 {
	if archive == fixtures.Etcd238 {
		return 2
	}
	return 1
}

// Everything that the etcd answered is answered again, a new write comes behind it, and so it is after a restart too.
func TestLoneMembers(t *testing.T) {
	need.Long(t)
	lone := func(name string) bool { return name == "nosnap" || name == "snap" || name == "torn" }
	each(t, lone, func(t *testing.T, v fixtures.Variant, archive string) {
		index := v.Index(t).Etcd + indexesOfAMove(archive)
		if v.Name == "torn" {
			index-- // recorded behind a start
		}
		s := start(t, v)
		checkTree(t, s, v, index)
		checkHidden(t, s, v)
		checkHistory(t, s, v)
		checkMember(t, s, v)

		if a := server.Do(t, s.Endpoint, http.MethodPut, keys.Path("/takeover"), "value", "new"); !a.OK() || a.Node.ModifiedIndex != index+1 {
			t.Errorf("the first write, behind index %d: %s", index, a)
		}
		if err := s.Stop(); err != nil {
			t.Error(err)
		}
		s = start(t, v)
		if a := server.Do(t, s.Endpoint, http.MethodGet, keys.Path("/takeover")); !a.OK() || a.Node.ModifiedIndex != index+1 || a.Index != index+2 {
			t.Errorf("after a restart, behind index %d: %s", index+1, a)
		}
		if a := server.Do(t, s.Endpoint, http.MethodDelete, keys.Path("/takeover")); !a.OK() || a.Node.ModifiedIndex != index+3 {
			t.Errorf("the delete: %s", a)
		}
		checkTree(t, s, v, index+3)
		checkHidden(t, s, v)
		checkHistory(t, s, v)
	})
}

// counting matches what runs down in an answer.
var counting = regexp.MustCompile(`"ttl":-?\d+,`)

// checkTree compares the tree byte for byte, but for the remaining time of keys, which must fit their expiration.
func checkTree(t *testing.T, s *server.Server, v fixtures.Variant, index uint64) {
	t.Helper()
	asked := time.Now()
	a := server.Do(t, s.Endpoint, http.MethodGet, keys.Path("/", "recursive", "true", "sorted", "true"))
	got, want := counting.ReplaceAllString(string(a.Body), ""), counting.ReplaceAllString(string(v.Answer(t, fixtures.Tree)), "")
	if strings.TrimSpace(got) != strings.TrimSpace(want) {
		at := 0
		for at < min(len(got), len(want)) && got[at] == want[at] {
			at++
		}
		t.Errorf("the trees differ at byte %d:\n…%.300s\nand recorded was\n…%.300s", at, got[max(at-100, 0):], want[max(at-100, 0):])
	}
	if a.Index != index {
		t.Errorf("X-Etcd-Index %d, want %d", a.Index, index)
	}
	// Those of torn were recorded when etcd had gone on behind the repair.
	if recorded := v.Index(t); v.Name != "torn" && (a.RaftIndex <= recorded.Raft || a.Term <= recorded.Term) {
		t.Errorf("raft index %d at term %d; recorded was %d at %d", a.RaftIndex, a.Term, recorded.Raft, recorded.Term)
	}
	if got, want := a.Header.Get("X-Etcd-Cluster-Id"), v.Index(t).ClusterID; got != want {
		t.Errorf("cluster %s, want %s", got, want)
	}
	timed := 0
	walk(a.Node, func(n *keys.Node) {
		if n.Expiration == nil {
			return
		}
		timed++
		// The server read its clock between the request and now, and rounded up.
		left, before := time.Until(*n.Expiration).Seconds(), n.Expiration.Sub(asked).Seconds()
		if float64(n.TTL) < left-1 || float64(n.TTL) > before+1 {
			t.Errorf("%s: ttl %d, and it expires in %.1f s", n.Key, n.TTL, left)
		}
	})
	if timed == 0 {
		t.Error("no key with a TTL was seen")
	}
}

// walk calls visit for every node below and at n.
func walk(n *keys.Node, visit func(*keys.Node)) {
	visit(n)
	for _, c := range n.Nodes {
		walk(c, visit)
	}
}

// checkHidden compares the hidden nodes, which no listing shows.
func checkHidden(t *testing.T, s *server.Server, v fixtures.Variant) {
	t.Helper()
	var got []string
	for _, key := range []string{"/_hidden", "/vis/_hid"} {
		got = append(got, strings.TrimSpace(string(server.Do(t, s.Endpoint, http.MethodGet, keys.Path(key)).Body)))
	}
	want := strings.FieldsFunc(string(v.Answer(t, fixtures.Hidden)), func(r rune) bool { return r == '\n' })
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("hidden nodes:\n%q\nrecorded:\n%q", got, want)
	}
}

// checkMember compares the member that the directory belongs to; its client URL is the one it has now.
func checkMember(t *testing.T, s *server.Server, v fixtures.Variant) {
	t.Helper()
	got := string(server.Do(t, s.Endpoint, http.MethodGet, "/v2/members").Body)
	urls := regexp.MustCompile(`"clientURLs":\[[^]]*\]`)
	want := urls.ReplaceAllString(string(v.Answer(t, fixtures.Members)), "")
	if strings.TrimSpace(urls.ReplaceAllString(got, "")) != strings.TrimSpace(want) {
		t.Errorf("members %s, recorded were %s", got, v.Answer(t, fixtures.Members))
	}
}

// checkValues compares the tree, at whatever index.
func checkValues(t *testing.T, s *server.Server, v fixtures.Variant) {
	t.Helper()
	a := server.Do(t, s.Endpoint, http.MethodGet, keys.Path("/", "recursive", "true", "sorted", "true", "quorum", "true"))
	got, want := counting.ReplaceAllString(string(a.Body), ""), counting.ReplaceAllString(string(v.Answer(t, fixtures.Tree)), "")
	if strings.TrimSpace(got) != strings.TrimSpace(want) {
		t.Errorf("the tree is\n%s\nrecorded was\n%s", got, want)
	}
}
