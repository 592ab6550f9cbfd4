package takeover

import (
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"testing"

	"pando/test/harness/fixtures"
	"pando/test/harness/keys"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// TestEveryEtcd3: a directory of each minor version is served as its etcd served it. New writes of both
// APIs follow the old ones, and survive a kill and a stop.
func TestEveryEtcd3(t *testing.T) {
	need.Long(t)
	t.Parallel()
	for _, archive := range fixtures.EveryEtcd3 {
		t.Run(archive, func(t *testing.T) {
			t.Parallel()
			b := &both{dir: fixtures.Unpack(t, archive)}
			hasV2 := strings.Contains(archive, "-both")
			b.start(t)
			if hasV2 {
				b.checkV2(t, 1)
			}
			b.checkV3(t)
			b.checkHeader(t)

			before := content.ReadV3(t, b.Endpoint, 500)
			r, err := content.Connect(t, b.Endpoint).Put(t.Context(), "new", "3")
			if err != nil || r.Header.Revision != before.Revision+1 {
				t.Fatalf("a put after revision %d: %v, %v", before.Revision, r, err)
			}
			server.Put(t, b.Endpoint, "/new", "2")
			want := b.state(t)
			b.Kill()
			for _, after := range []string{"a kill", "a stop"} {
				b.start(t)
				if got := b.state(t); !reflect.DeepEqual(got, want) {
					t.Errorf("after %s: %v\nbefore: %v", after, got, want)
				}
				if after == "a stop" {
					b.checkPast(t)
					b.checkPeople(t)
				}
				if err := b.Stop(); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

// state is what both APIs serve.
func (b *both) state(t *testing.T) []any {
	t.Helper()
	tree := server.Do(t, b.Endpoint, http.MethodGet, keys.Path("/", "recursive", "true", "sorted", "true"))
	return []any{plain(t, tree.Body), content.ReadV3(t, b.Endpoint, 500)}
}

// checkHeader compares the IDs and the revision.
func (b *both) checkHeader(t *testing.T) {
	t.Helper()
	var recorded struct{ Header map[string]any }
	b.recorded(t, "v3.json", &recorded)
	got, _ := b.ask(t, "/v3/kv/range", "{"+allKeys+"}")["header"].(map[string]any)
	for _, field := range []string{"cluster_id", "member_id", "revision"} {
		if got[field] != recorded.Header[field] {
			t.Errorf("%s is %v, recorded: %v", field, got[field], recorded.Header[field])
		}
	}
}

// checkPeople compares users and roles. Then it switches authentication on, to try a password.
func (b *both) checkPeople(t *testing.T) {
	t.Helper()
	var recorded struct {
		Passwords    map[string]string
		Users, Roles map[string][]any
	}
	b.recorded(t, "people.json", &recorded)
	if len(recorded.Roles["root"]) == 0 { // it may do everything, which etcd shows since 3.6
		recorded.Roles["root"] = []any{map[string]any{"permType": "READWRITE", "range_end": "AA=="}}
	}
	list := func(path, body, field string) []any {
		got, _ := b.ask(t, "/v3/auth/"+path, body)[field].([]any)
		return append([]any{}, got...)
	}
	users, roles := map[string][]any{}, map[string][]any{}
	for _, name := range list("user/list", "{}", "users") {
		users[name.(string)] = list("user/get", fmt.Sprintf(`{"name":%q}`, name), "roles")
	}
	for _, name := range list("role/list", "{}", "roles") {
		roles[name.(string)] = list("role/get", fmt.Sprintf(`{"role":%q}`, name), "perm")
	}
	if !reflect.DeepEqual(users, recorded.Users) || !reflect.DeepEqual(roles, recorded.Roles) {
		t.Errorf("users %v, roles %v\nrecorded: %v, %v", users, roles, recorded.Users, recorded.Roles)
	}
	if b.ask(t, "/v3/auth/enable", "{}") == nil {
		t.Fatal("authentication cannot be switched on")
	}
	for password, right := range map[string]bool{recorded.Passwords["reader"]: true, "wrong": false} {
		got := b.ask(t, "/v3/auth/authenticate", fmt.Sprintf(`{"name":"reader","password":%q}`, password))
		if (got["token"] != nil) != right {
			t.Errorf("a login with %q: %v", password, got)
		}
	}
}
