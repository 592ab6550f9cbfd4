//go:build long

package law

import (
	"encoding/json"
	"maps"
	"net/url"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/config"
	"pando/internal/security/policy"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// TestLawOfTheFile holds `pando auth export` and `pando auth import` to their law: importing an export
// with --prune changes nothing. After further changes, the same import brings the exported rights back.
func TestLawOfTheFile(t *testing.T) {
	restored := 0
	playSeeds(t, func() bool { return restored > 0 }, func(t *testing.T, _ uint64, d dice, s setup) {
		r := newRoot(t, d, s)
		r.addLeftovers()
		for range 6 {
			r.changeRules()
			r.makeOddChanges()
			file, exported, settings := r.export(), r.rights(), r.settings()
			if out := r.pando("auth", "import", "--prune", file); out != "" || r.settings() != settings {
				t.Fatalf("importing this export has changed the rules:\n%s\n%s", must.Read(t, file), out)
			}
			r.makeOddChanges()
			restored += strings.Count(r.pando("auth", "import", "--prune", "--force", file), "\n")
			if now := r.rights(); !reflect.DeepEqual(now, exported) {
				t.Fatalf("this export has not restored the rights:\n%s\nwant %q\ngot  %q", must.Read(t, file), exported, now)
			}
		}
	})
}

// pando runs a command as root at the follower, and returns its output.
func (r *root) pando(args ...string) string {
	return server.Pando(r.t, append(r.clientFlags(), args...)...)
}

func (r *root) clientFlags() []string {
	flags := []string{"--timeout=1m", "--endpoints", r.follower.Endpoint, "--username", r.loginOf(superuser, v2).password}
	if r.selfManaged {
		in := func(name string) string { return filepath.Join(r.leader.Dir, config.CertificateDir, name) }
		flags = append(flags, "--ca-file", in("ca.crt"), "--cert-file", in("root.crt"), "--key-file", in("root.key"))
	}
	return flags
}

func (r *root) export() (file string) {
	return clitest.Saved(r.t, r.pando("-o", pick(r.dice, "simple", "simple", "json"), "auth", "export"))
}

// rights returns the rules without the users and roles that have nothing. An import keeps those in an API
// for which their entry says nothing.
func (r *root) rights() (all []any) {
	rules := r.storedRules()
	for _, a := range []policy.Accounts{rules.V2, rules.V3} {
		maps.DeleteFunc(a.Users, func(_ string, roles []string) bool { return len(roles) == 0 })
		maps.DeleteFunc(a.Roles, func(_ string, g policy.Grants) bool { return len(g.Read)+len(g.Write) == 0 })
		all = append(all, a.Users, a.Roles)
	}
	return all
}

func (r *root) storedRules() (rules policy.Rules) {
	must.Succeed(r.t, json.Unmarshal([]byte(r.must("GET", "/v2/access?raw=true", "")), &rules))
	return rules
}

// The model has no user or role of these names.
var (
	oddNames = []string{"team", "_hidden", "null", "007", "a b", "<<", "é: #x", "line\nbreak", "*", "base64:eA==", "anybody"}
	oddKeys  = []string{"/app/", "/app", "app/", "/", "/a*/", "/a*", "*", "/é/", " /x\u00a0", "/a\n#", "base64:", "~", "[", "yes"}
	oddBytes = []string{"\x00", "\xff", "/a\xff", "/a\xc3"}
)

// addLeftovers adds what an import keeps, but would not make: a missing role, and an empty pattern.
func (r *root) addLeftovers() {
	r.must("PUT", "/v2/auth/users/keeper", `{"user":"keeper","password":"pw","roles":["removed"]}`)
	r.must("PUT", "/v2/auth/roles/blank", `{"role":"blank","permissions":{"kv":{"read":["","/x","/x"]}}}`)
}

// makeOddChanges adds users, roles and rights through etcd's routes, which may refuse some of them.
func (r *root) makeOddChanges() {
	for range 6 {
		name, role := pick(r.dice, oddNames...), pick(r.dice, oddNames...)
		apis := pick(r.dice, []api{v2}, []api{v3}, []api{v2, v3}, []api{v2, v3})
		key, kind := pick(r.dice, oddKeys...), authpb.Permission_Type(r.IntN(3))
		isPrefix, addsUser := !r.oneIn(3), r.oneIn(2)
		if slices.Contains(apis, v2) {
			r.addOddRoleV2(role, key, isPrefix, kind)
		}
		if slices.Contains(apis, v3) {
			r.addOddRoleV3(role, key, isPrefix, kind)
		}
		if addsUser {
			r.addOddUser(apis, name, pick(r.dice, role, role, role, "root"))
		}
	}
	if r.oneIn(2) {
		name := pick(r.dice, oddNames...)
		r.try(r.leader, "DELETE", "/v2/auth/users/"+url.PathEscape(name), "")
		_, _ = r.auth.RoleDelete(r.context(), &pb.AuthRoleDeleteRequest{Role: name})
	}
}

func (r *root) addOddRoleV2(role, key string, isPrefix bool, kind authpb.Permission_Type) {
	patterns, kv := []string{key}, map[string][]string{}
	if isPrefix {
		key = "/" + strings.TrimPrefix(key, "/")
		patterns = pick(r.dice, []string{key + "*"}, []string{key + "*", strings.TrimSuffix(key, "/")})
		patterns = slices.DeleteFunc(patterns, func(p string) bool { return p == "" })
	}
	if kind != authpb.Permission_WRITE {
		kv["read"] = patterns
	}
	if kind != authpb.Permission_READ {
		kv["write"] = patterns
	}
	route := "/v2/auth/roles/" + url.PathEscape(role)
	r.try(r.leader, "PUT", route, inJSON(map[string]any{"role": role}))
	r.try(r.leader, "PUT", route, inJSON(map[string]any{"role": role, "grant": map[string]any{"kv": kv}}))
}

func (r *root) addOddRoleV3(role, key string, isPrefix bool, kind authpb.Permission_Type) {
	end := prefixEnd(key)
	if !isPrefix {
		key, end = pick(r.dice, key, key, pick(r.dice, oddBytes...)), pick(r.dice, "", "", toLastKey, pick(r.dice, oddBytes...), "/b")
	}
	_, _ = r.auth.RoleAdd(r.context(), &pb.AuthRoleAddRequest{Name: role})
	role = pick(r.dice, role, role, role, role, guest) // an ordinary role in v3
	_, _ = r.auth.RoleAdd(r.context(), &pb.AuthRoleAddRequest{Name: role})
	p := &authpb.Permission{PermType: kind, Key: []byte(key), RangeEnd: []byte(end)}
	_, _ = r.auth.RoleGrantPermission(r.context(), &pb.AuthRoleGrantPermissionRequest{Name: role, Perm: p})
	if dir, isDir := strings.CutSuffix(key, "/"); isDir && r.oneIn(2) { // with the prefix, this is the path dir
		p = &authpb.Permission{PermType: pick(r.dice, kind, authpb.Permission_READ), Key: []byte(dir)}
		_, _ = r.auth.RoleGrantPermission(r.context(), &pb.AuthRoleGrantPermissionRequest{Name: role, Perm: p})
	}
}

func (r *root) addOddUser(apis []api, name, role string) {
	if slices.Contains(apis, v2) {
		route := "/v2/auth/users/" + url.PathEscape(name)
		change := map[string]any{"user": name, "grant": []string{role}}
		if _, exists := r.try(r.leader, "GET", route, ""); !exists {
			change = map[string]any{"user": name, "password": "pw", "roles": []string{role}}
		}
		r.try(r.leader, "PUT", route, inJSON(change))
	}
	if slices.Contains(apis, v3) {
		_, _ = r.auth.UserAdd(r.context(), &pb.AuthUserAddRequest{Name: name, Password: "pw"})
		_, _ = r.auth.UserGrantRole(r.context(), &pb.AuthUserGrantRoleRequest{User: name, Role: role})
	}
}
