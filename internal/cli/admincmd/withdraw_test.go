package admincmd_test

import (
	"fmt"
	"net/http"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// withNamesakes starts a server whose APIs have the same users and roles, and no passwords yet.
func withNamesakes(t *testing.T, passwordOfV3 string) *server.Server {
	s := server.Start(t, server.Options{Args: []string{"--bcrypt-cost=4"}})
	clitest.Run(t, s, "user add root:pw", "--v3 user add root:"+passwordOfV3)
	for _, api := range []string{"", "--v3 "} {
		clitest.Run(t, s, api+"user add bob:pw", api+"role add shop", api+"role grant shop --path /shop/* --readwrite",
			api+"user grant bob --roles shop")
	}
	return s
}

func TestCommandsNameWhatV3StillGrants(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := withNamesakes(t, "other")
	clitest.Run(t, s, "role revoke shop --path /shop/* --read") // an open API grants nothing by its roles
	clitest.Run(t, s, "auth enable", "-u root:pw --v3 auth enable")
	for _, line := range []string{
		"role revoke shop --path /shop/* --write", "user revoke bob --roles shop", "role remove shop", "user remove bob",
	} {
		shown := strings.Replace(line, "/shop/*", "'/shop/*'", 1)
		clitest.Says(t, 1, clitest.At(s.Endpoint, "-u root:pw "+line), " in v2, but v3 still grants the same", "pando --v3 "+shown+"\n")
		clitest.Run(t, s, "-u root:other --v3 "+line)
	}
	if got := clitest.Run(t, s, "-u root:pw user list"); got != "root\n" {
		t.Errorf("v2 has the users %q", got)
	}
	clitest.Run(t, s, "-u root:pw user add ann:pw", "-u root:pw user remove ann")
}

func TestRevokeUndoesAnImportedPrefix(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--bcrypt-cost=4"}})
	file := clitest.Saved(t, "roles: {shop: {readwrite: [/shop/]}}\nusers: {bob: [shop]}\n")
	clitest.Run(t, s, "set /shop/key secret", "user add root:pw", "user add bob:pw", "auth import "+file, "auth enable")
	listing := clitest.At(s.Endpoint, "-u bob:pw -o json ls /shop")
	clitest.Run(t, s, "-u root:pw role revoke shop --path /shop/* --write")
	clitest.Says(t, 0, listing, "/shop/key")
	clitest.Run(t, s, "-u root:pw role revoke shop --path /shop/* --read")
	clitest.Says(t, 4, listing, "Insufficient credentials")
	wantRights(t, s, "-u root:pw role get shop", "KV Read: KV Write:")
}

func TestRevokeSparesADirectoryOfAnotherGrant(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{})
	clitest.Run(t, s, "role add shop", "role grant shop --path /shop --readwrite", "role grant shop --path /shop/* --write")

	// No prefix has given the right to read /shop, because the role may not read /shop/*.
	clitest.Run(t, s, "role revoke shop --path /shop/* --readwrite")
	wantRights(t, s, "role get shop", "KV Read: /shop KV Write:")
	clitest.Says(t, 1, clitest.At(s.Endpoint, "role revoke shop --path /shop/* --read"), "Role not updated")

	clitest.Run(t, s, "role grant shop --path /shop/* --read")
	server.Pando(t, "etcdctl", "--endpoints", s.Endpoint, "role", "revoke", "shop", "--path", "/shop/*", "--read")
	wantRights(t, s, "role get shop", "KV Read: /shop KV Write:")
}

func wantRights(t *testing.T, s *server.Server, line, want string) {
	t.Helper()
	if got := strings.Join(strings.Fields(clitest.Run(t, s, line)), " "); !strings.HasSuffix(got, want) {
		t.Errorf("%s: %q, want %q", line, got, want)
	}
}

func TestPasswdFailsIfTheOldPasswordOpensV3(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := withNamesakes(t, "pw")
	clitest.Run(t, s, "auth enable", "-u root:pw --v3 auth enable")
	for _, c := range []struct {
		line, password, says string
		status               int
	}{
		{"-u root:pw user passwd bob", "new", "note: v3's user bob keeps its own password", 0},
		{"-u root:pw user passwd root", "new", "pando --v3 user passwd root", 1},
		{"-u root:new user passwd root", "newer", "Password updated", 0},
	} {
		cmd := exec.Command(server.Build(t), clitest.At(s.Endpoint, c.line)...)
		cmd.Stdin = strings.NewReader(c.password + "\n")
		if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != c.status || !strings.Contains(string(out), c.says) {
			t.Errorf("%s: %v\n%s", c.line, err, out)
		}
	}
}

func TestRemovedRoleDoesNotComeBack(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{})
	clitest.Run(t, s, "role add ops", "role add _spare", "user add _hidden:pw", "user add ann:pw",
		"user grant _hidden --roles ops,root", "user grant ann --roles ops")
	clitest.Says(t, 1, clitest.At(s.Endpoint, "role remove root"), "root")
	clitest.Run(t, s, "role remove ops", "role add ops")
	for line, want := range map[string]string{
		"user list": "_hidden ann", "role list": "_spare ops root",
		"user get ann": "User: ann Roles:", "user get _hidden": "User: _hidden Roles: root",
	} {
		if got := strings.Join(strings.Fields(clitest.Run(t, s, line)), " "); got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
}

// behindGateway returns a gateway that passes on only etcd's v2 routes.
func behindGateway(t *testing.T, s *server.Server, otherwise http.HandlerFunc) string {
	etcdRoute := regexp.MustCompile(`^/v2/(keys|members|auth/(users|roles|enable))`)
	return clitest.Intercepting(t, s, func(w http.ResponseWriter, r *http.Request) bool {
		if etcdRoute.MatchString(r.URL.Path) {
			return false
		}
		otherwise(w, r)
		return true
	})
}

func withStatus(status int) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }
}

func loginPage(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>Please sign in</html>") }

// Behind a gateway, the commands always change v2. They fail only if v3 has passwords.
func TestCommandsBehindAGateway(t *testing.T) {
	need.Long(t)
	t.Parallel()
	for status, says := range []string{"", " in v2, but v3 may still grant the same"} {
		s := withNamesakes(t, "pw")
		clitest.Run(t, s, "auth enable")
		if status != 0 {
			clitest.Run(t, s, "-u root:pw --v3 auth enable")
		}
		for _, c := range []struct {
			line      string
			otherwise http.HandlerFunc
		}{
			{"role revoke shop --path /shop/* --write", loginPage},
			{"user revoke bob --roles shop", withStatus(http.StatusServiceUnavailable)},
			{"role remove shop", withStatus(http.StatusNotFound)},
			{"user remove bob", withStatus(http.StatusForbidden)},
		} {
			clitest.Says(t, status, clitest.At(behindGateway(t, s, c.otherwise), "-u root:pw "+c.line), says)
		}
		if got := clitest.Run(t, s, "-u root:pw user list"); got != "root\n" {
			t.Errorf("v2 has the users %q", got)
		}
	}
}

// A gateway may refuse the route that switches passwords off. It then hides all that is known of v3.
func TestRemovalBehindAGatewayThatGuardsTheSwitch(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--bcrypt-cost=4"}})
	clitest.Run(t, s, "user add bob:pw")
	gateway := clitest.Intercepting(t, s, func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != "/v2/access" && r.URL.Path != "/v2/auth/enable" {
			return false
		}
		w.WriteHeader(http.StatusForbidden)
		return true
	})
	clitest.Says(t, 1, clitest.At(gateway, "user remove bob"), "removed in v2, but v3 may still grant the same")
	if got := clitest.Run(t, s, "user list"); got != "" {
		t.Errorf("v2 has the users %q", got)
	}
}
