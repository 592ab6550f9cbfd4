package keysapi_test

import (
	"strings"
	"testing"

	"pando/test/harness/apitest"
)

// Every method, and every way to read, asks for permission; parameters are looked at before.
func TestKeysAskForPermission(t *testing.T) {
	g := apitest.NewAuthRig(t)
	for _, method := range []string{"GET", "HEAD", "PUT", "POST", "DELETE"} {
		for _, query := range []string{"", "?quorum=true", "?recursive=true", "?wait=true", "?wait=true&recursive=true&stream=true"} {
			if strings.Contains(query, "wait") && method != "GET" {
				continue
			}
			for _, login := range []string{"", "u:upw", "u:wrong", "nobody:upw"} {
				w := g.As(login, method, "/v2/keys/secret"+query, "")
				if w.Code != 401 || w.Header().Get("X-Etcd-Index") != "0" || method != "HEAD" && w.Body.String() != apitest.Unauthorized {
					t.Errorf("%s %s as %q: %d %v %s", method, query, login, w.Code, w.Header(), w.Body)
				}
			}
		}
	}
	for _, c := range []struct {
		login, method, target string
		status                int
	}{
		{"", "GET", "/v2/keys/secret?ttl=x", 400},
		{"u:upw", "PUT", "/v2/keys/u/k", 201},
		{"u:upw", "GET", "/v2/keys/u/k?quorum=true", 200},
		{"u:upw", "GET", "/v2/keys/u?recursive=true", 200},
		{"u:upw", "GET", "/v2/keys/u%2Fk", 200},
		{"u:upw", "GET", "/v2/keys/open", 401}, // what guests may do is not inherited
		{"", "GET", "/v2/keys/open", 404},
		{"", "GET", "/v2/keys/open/", 401}, // the path as it was sent
		{"", "PUT", "/v2/keys/open", 401},
		{"root:rpw", "PUT", "/v2/keys/secret", 201},
		{"u:upw", "GET", "/v2/auth/users", 401},
		{"root:rpw", "GET", "/v2/auth/users", 200},
		{"", "GET", "/v2/auth/enable", 200},
		{"", "GET", "/v2/members", 200},
		{"u:upw", "POST", "/v2/members", 401},
		{"", "DELETE", "/v2/members/c1", 401},
		{"", "PUT", "/v2/members/", 401},
		{"root:rpw", "PUT", "/v2/members/", 405},
		{"", "PATCH", "/v2/members/", 405},
	} {
		if w := g.As(c.login, c.method, c.target, ""); w.Code != c.status {
			t.Errorf("%s %s as %q: %d %s", c.method, c.target, c.login, w.Code, w.Body)
		} else if has := w.Header().Get("X-Etcd-Cluster-Id") != ""; has == (c.status == 401 && !strings.HasPrefix(c.target, "/v2/keys") || c.method == "PATCH") {
			t.Errorf("%s %s as %q: %v", c.method, c.target, c.login, w.Header())
		}
	}
	if len(g.Changes) != 0 {
		t.Error("members were changed:", g.Changes)
	}
}

// A quorum read shows what is there when it is answered, so it is allowed by what holds then.
func TestQuorumReadAfterARevocation(t *testing.T) {
	g := apitest.NewAuthRig(t)
	if w := g.As("u:upw", "PUT", "/v2/keys/u/k", "value=old"); w.Code != 201 {
		t.Fatal(w.Code)
	}
	g.Barrier = func() {
		if w := g.As("root:rpw", "DELETE", "/v2/auth/roles/r", ""); w.Code != 200 {
			t.Error(w.Code)
		}
	}
	if w := g.As("u:upw", "GET", "/v2/keys/u/k?quorum=true", ""); w.Code != 401 {
		t.Error(w.Code, w.Body)
	}
}

func TestAWatchNeedsTheRightToEachPath(t *testing.T) {
	g := apitest.NewAuthRig(t)
	for paths, want := range map[string]int{
		"/u1 /u2 /u3": 200, "/secret /u2 /u3": 401, "/u1 /secret /u3": 401, "/u1 /u2 /secret": 401,
	} {
		target := "/v2/keys/?wait=true&waitTimeout=0&only=" + strings.ReplaceAll(paths, " ", "&only=")
		if w := g.As("u:upw", "GET", target, ""); w.Code != want {
			t.Errorf("%s: %d, want %d", paths, w.Code, want)
		}
	}
}

// With quorum=true, a GET is a read of its whole key, even if it also has wait=true.
func TestOnlyNarrowsNoQuorumRead(t *testing.T) {
	g := apitest.NewAuthRig(t)
	g.As("root:rpw", "PUT", "/v2/keys/secret", "value=1")
	for login, only := range map[string]string{"": "/open", "u:upw": "/u"} {
		w := g.As(login, "GET", "/v2/keys/?recursive=true&wait=true&quorum=true&only="+only, "")
		if w.Code != 401 || w.Body.String() != apitest.Unauthorized {
			t.Errorf("%q: %d %s", login, w.Code, w.Body)
		}
	}
	if w := g.As("root:rpw", "GET", "/v2/keys/?wait=true&quorum=true&only=/u", ""); !strings.Contains(w.Body.String(), "/secret") {
		t.Errorf("root: %d %s", w.Code, w.Body)
	}
}
