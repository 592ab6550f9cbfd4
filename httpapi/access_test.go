package httpapi_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/go-chi/chi/v5"
	"go.etcd.io/etcd/api/v3/authpb"

	"pando/config"
	"pando/httpapi"
	"pando/httpapi/internal/wire"
	"pando/internal/security/access"
	"pando/internal/security/policy"
	"pando/raft"
	"pando/snapshot"
	"pando/store"
	"pando/test/harness/apitest"
	"pando/test/harness/must"
	"pando/test/harness/need"
)

// usersV3 are root:v3 and u:v3.
type usersV3 struct{ enabled bool }

func (u *usersV3) Enabled() bool                     { return u.enabled }
func (*usersV3) Revision() uint64                    { return 1 }
func (*usersV3) IsRoot(name string) bool             { return name == "root" }
func (*usersV3) Exists(string) bool                  { return true }
func (*usersV3) HasPassword(_, password string) bool { return password == "v3" }

// noRecords has no users or roles of v3 to show.
type noRecords struct{ policy.RecordsV3 }

func (noRecords) All() ([]*authpb.User, []*authpb.Role) { return nil, nil }

// unchanging carries out no command, so that each request meets the same state.
type unchanging struct{ httpapi.Server }

var errUnchanging = &wire.Failure{Status: http.StatusTeapot}

func (unchanging) Do(context.Context, store.Command) (store.Result, error) {
	return store.Result{}, errUnchanging
}

func (unchanging) Write(context.Context, store.Command, *access.Admission) (store.Result, raft.Timing, error) {
	return store.Result{}, raft.Timing{}, errUnchanging
}

// mayRequest is the table of docs/reference/security.md, written independently of package access.
func mayRequest(p access.Passwords, login, request string) bool {
	is := func(pattern string) bool { return regexp.MustCompile(pattern).MatchString(request) }
	root2, root3 := p.V2 && login == "root:rpw", p.V3 && login == "root:v3"
	switch {
	case !p.Any(), is(`GET /v2/(members|auth/enable)`):
		return true
	case is(`/v2/(keys|raw)`):
		return !p.V2 || root2
	case is(`/v2/auth/self`):
		return !p.V2 || !strings.HasSuffix(login, ":v3")
	case is(`/v2/auth`):
		return root2 || root3 && !p.V2
	}
	return root2 || root3 || !is(`/v2/(access|members|shares|snapshot|stats/directories)`)
}

// withAllRoutes returns a server with those passwords and every optional route.
func withAllRoutes(t *testing.T, p access.Passwords) *apitest.Rig {
	g := apitest.NewAuthRig(t)
	if !p.V2 {
		g.As("root:rpw", "DELETE", "/v2/auth/enable", "")
	}
	s := unchanging{g.Member}
	guard := access.New(access.Options{Member: s, V2: g.Users, V3: &usersV3{p.V3}})
	g.Handler = apitest.NewHandler(s, httpapi.Options{
		Guard:      guard,
		Policy:     policy.New(policy.Options{Member: s, Guard: guard, V2: g.Users, RecordsV3: noRecords{}, OffersV3: func() bool { return true }}),
		Statistics: &apitest.Statistics{Store: g.Store}, Directories: func() any { return nil }, Self: config.Self{On: true}, Pprof: true,
		Metrics: http.NotFoundHandler(), Page: http.NotFoundHandler(),
		SetLogLevel: func(string) bool { return true },
		Backup:      func() (snapshot.Backup, error) { return nil, errUnchanging },
		OpenV3:      func(context.Context) error { return errUnchanging },
	})
	return g
}

// pathsOf returns a path for each pattern of a route and of its sub-routers.
func pathsOf(t *testing.T, route chi.Route) []string {
	fill := strings.NewReplacer("*", "x", "{name}", "x").Replace
	paths := []string{fill(route.Pattern)}
	if route.SubRoutes != nil {
		collection := strings.TrimSuffix(route.Pattern, "/*")
		must.Succeed(t, chi.Walk(route.SubRoutes, func(_, pattern string, _ http.Handler, _ ...func(http.Handler) http.Handler) error {
			paths = append(paths, collection, collection+fill(pattern))
			return nil
		}))
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

func TestEveryRouteHasItsCosts(t *testing.T) {
	for path, rules := range apitest.Routes(t) {
		if rules.Read.Cost == 0 || rules.Change.Cost == 0 {
			t.Errorf("%s has no cost", path)
		}
	}
}

func TestEveryRouteHasItsGuard(t *testing.T) {
	need.NoRaceDetector(t)
	for _, p := range []access.Passwords{{}, {V2: true}, {V3: true}, {V2: true, V3: true}} {
		g := withAllRoutes(t, p)
		for _, route := range httpapi.RouterOf(g.Handler).Routes() {
			for _, path := range pathsOf(t, route) {
				for _, method := range []string{"GET", "HEAD", "PUT", "POST", "DELETE"} {
					for _, login := range []string{"", "u:upw", "u:v3", "root:rpw", "root:v3"} {
						status := g.As(login, method, path, "").Code
						if status != 405 && (status == 401) == mayRequest(p, login, method+" "+path) {
							t.Errorf("%+v, %q: %s %s: %d", p, login, method, path, status)
						}
					}
				}
			}
		}
	}
}

// A connection may outlive the revocation of its certificate.
func TestSelfNamesOnlyCertificatesThatCount(t *testing.T) {
	g := apitest.NewAuthRig(t)
	for _, c := range []struct {
		generation, user string
		ignored          bool
	}{{"current", "u", false}, {"revoked", "", false}, {"current", "", true}} {
		guard := access.New(access.Options{
			Member: g.Member, V2: g.Users, IgnoreCertificates: c.ignored,
			Vouches: func(_ *store.View, _, generation string) bool { return generation == "current" },
		})
		w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "/v2/auth/self", nil)
		leaf := &x509.Certificate{Subject: pkix.Name{CommonName: "u", SerialNumber: c.generation}}
		r.TLS = &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{leaf}}}
		apitest.NewHandler(g.Member, httpapi.Options{Guard: guard}).ServeHTTP(w, r)
		if !strings.Contains(w.Body.String(), `"user":"`+c.user+`"`) {
			t.Errorf("%+v: %s", c, w.Body)
		}
		if got := w.Header().Get("Cache-Control"); got != "no-store" {
			t.Errorf("%+v: with Cache-Control %q, a cache may give the response to another user", c, got)
		}
	}
}

// lagging learns of v3's passwords at its first barrier.
type lagging struct {
	httpapi.Server
	users usersV3
}

func (l *lagging) ReadBarrier(context.Context) error {
	l.users.enabled = true
	return nil
}

func TestANewMemberCatchesUpBeforeAChange(t *testing.T) {
	g := apitest.NewRig(t, httpapi.Options{})
	late := &lagging{Server: g.Member}
	g.Handler = apitest.NewHandler(late, httpapi.Options{Guard: access.New(access.Options{Member: late, V3: &late.users})})
	if w := g.As("", "DELETE", "/v2/members/1", ""); w.Code != 401 {
		t.Error(w.Code, w.Body)
	}
}
