package admin_test

import (
	"strings"
	"testing"

	"pando/httpapi"
	"pando/httpapi/internal/wire"
	"pando/store"
	"pando/test/harness/apitest"
)

// As soon as the cluster has agreed on a version, users and roles can be asked for; not before.
func TestAuthNeedsAVersion(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	if _, err := g.Do(t.Context(), store.Command{Method: "DELETE", Path: "/0/version"}); err != nil {
		t.Fatal(err)
	}
	want := `{"message":"Not capable of accessing auth feature during rolling upgrades."}`
	for _, target := range []string{"/v2/auth/enable", "/v2/auth/users", "/v2/auth/roles/r/x"} {
		if w := g.As("", "PATCH", target, ""); w.Code != 500 || w.Body.String() != want {
			t.Error(target, w.Code, w.Body)
		}
	}
	if _, err := g.Do(t.Context(), store.Command{Method: "PUT", Path: "/0/version", Val: "2.3.0"}); err != nil {
		t.Fatal(err)
	}
	if w := g.As("", "GET", "/v2/auth/enable", ""); w.Code != 200 {
		t.Error(w.Code, w.Body)
	}
}

// A user with a role that does not exist can be shown and changed all the same.
func TestUserWhoseRoleIsGone(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	for _, c := range []struct {
		method, target, body string
		status               int
		answer               string
	}{
		{"PUT", "/v2/auth/users/u", `{"user":"u","password":"p","roles":["gone","r"]}`, 200, `{"user":"u","roles":["gone","r"]}` + "\n"},
		{"PUT", "/v2/auth/roles/r", `{"role":"r"} trailing`, 201, `{"role":"r","permissions":{"kv":{"read":null,"write":null}}}` + "\n"},
		{"GET", "/v2/auth/users/u", "", 404, `{"message":"auth: Role gone does not exist."}`},
		{"GET", "/v2/auth/users/u?roles=names", "", 200, `{"user":"u","roles":["gone","r"]}` + "\n"},
		{"PUT", "/v2/auth/users/u", `{"user":"u","revoke":["gone"]}`, 200, `{"user":"u","roles":["r"]}` + "\n"},
		{"GET", "/v2/auth/users/u/", "", 200, `{"user":"u","roles":[{"role":"r","permissions":{"kv":{"read":null,"write":null}}}]}` + "\n"},
		{"PUT", "/v2/auth/users/u", `{"user":"u","revoke":["r"]` + strings.Repeat(" ", wire.ChunkSize) + "}", 413, `{"message":"http: POST too large"}`},
	} {
		if w := g.As("", c.method, c.target, c.body); w.Code != c.status || w.Body.String() != c.answer {
			t.Errorf("%s %s: %d %s", c.method, c.target, w.Code, w.Body)
		}
	}
}

// FuzzRoleBody: any body gets an answer in the API's form.
func FuzzRoleBody(f *testing.F) {
	for _, body := range []string{"", "{", `{"role":"r"}`, `{"role":"r","grant":{"kv":{"read":["/a","/a"]}}}`, `{"ROLE":"r","revoke":{"kv":null}}`, `[]`, `null`, `"r"`} {
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		g := apitest.NewRig(t, httpapi.Options{})
		for _, login := range []string{"", "u:p"} { // authentication is off
			switch w := g.As(login, "PUT", "/v2/auth/roles/r", body); w.Code {
			case 200, 201:
			case 400, 404, 409, 413:
				if !strings.HasPrefix(w.Body.String(), `{"message":"`) {
					t.Errorf("%q: %s", body, w.Body)
				}
			default:
				t.Errorf("%q: %d %s", body, w.Code, w.Body)
			}
		}
	})
}
