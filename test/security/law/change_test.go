//go:build long

package law

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/test/harness/must"
)

// record begins an epoch with changed rules.
func (r *root) record(change func(*rules)) {
	next := r.now()
	change(&next)
	r.history = append(r.history, next)
}

// toggled returns a copy of a list that has an element if the list lacks it, and the reverse.
func toggled[T comparable](list []T, element T) []T {
	if i := slices.Index(list, element); i >= 0 {
		return slices.Concat(list[:i], list[i+1:])
	}
	return append(slices.Clip(list), element)
}

// changeRules makes one random change.
func (r *root) changeRules() {
	pick(r.dice, r.changeGrant, r.changeGrant, r.changeGrant,
		r.changeShare, r.changeShare, r.changeShare, r.changeShare,
		r.changeMapping, r.changeMapping, r.changePasswords, r.changePasswords, r.changePasswords,
		r.changeUser, r.changeLogin, r.changeLogin)()
}

// changePasswords turns on the passwords that are off, or else turns off those of one API.
func (r *root) changePasswords() {
	a := pick(r.dice, v2, v3, v3)
	if !r.now().passwords[a.other()] {
		a = a.other()
	}
	r.setPasswords(a, !r.now().passwords[a])
}

func (r *root) setPasswords(a api, on bool) {
	switch {
	case a == v2 && on:
		r.must("PUT", "/v2/auth/enable", "")
	case a == v2:
		r.must("DELETE", "/v2/auth/enable", "")
	case on:
		must.Return(r.t)(r.auth.AuthEnable(r.context(), &pb.AuthEnableRequest{}))
	default:
		must.Return(r.t)(r.auth.AuthDisable(r.context(), &pb.AuthDisableRequest{}))
	}
	r.record(func(next *rules) { next.passwords[a] = on })
	if a == v3 {
		r.logIn(users...)
	}
}

// logIn gets new tokens. While v3 has no passwords, only root gets a token, as v2's root.
func (r *root) logIn(some ...client) {
	for _, u := range some {
		if u != superuser && !r.now().passwords[v3] {
			continue
		}
		l := r.loginOf(u, v2)
		name, password, _ := strings.Cut(l.password, ":")
		response, err := r.auth.Authenticate(r.t.Context(), &pb.AuthenticateRequest{Name: name, Password: password})
		must.Succeed(r.t, err)
		l.token = response.Token
		r.logins = append(r.logins, l)
	}
}

// changeLogin gives a user a new password in both APIs, which also ends the user's tokens.
func (r *root) changeLogin() {
	u, password := pick(r.dice, users...), fmt.Sprint("p", r.epoch())
	steps := []func(){
		func() {
			r.must("PUT", "/v2/auth/users/"+u.name, inJSON(map[string]any{"user": u.name, "password": password}))
		},
		func() {
			must.Return(r.t)(r.auth.UserChangePassword(r.context(), &pb.AuthUserChangePasswordRequest{Name: u.name, Password: password}))
		},
	}
	if !r.now().passwords[v3] { // root's old login has to hold for both steps
		slices.Reverse(steps)
	}
	for _, step := range steps {
		step()
	}
	r.record(func(next *rules) { next.retired = toggled(next.retired, r.loginOf(u, v2).password) })
	r.logins = append(r.logins, login{user: u, password: u.name + ":" + password})
	r.logIn(u)
}

var roles = []role{{v2, guest}, {v2, ann.role}, {v2, bob.role}, {v3, ann.role}, {v3, bob.role}}

// changeGrant gives a role a permission. It takes one away instead if the role has two, or has one for the same keys.
func (r *root) changeGrant() {
	g, revoke := r.randomGrant(pick(r.dice, roles...)), false
	held := slices.DeleteFunc(slices.Clone(r.now().grants), func(other grant) bool { return other.role != g.role })
	if len(held) == 2 || (len(held) == 1 && held[0].key == g.key) {
		g, revoke = held[0], true
	}
	if g.api == v2 {
		r.setGrantV2(g, revoke)
	} else {
		r.setGrantV3(g, revoke)
	}
	r.record(func(next *rules) { next.grants = toggled(next.grants, g) })
}

func (r *root) randomGrant(to role) grant {
	g := pick(r.dice, grant{read: true}, grant{write: true}, grant{read: true, write: true})
	g.role = to
	dir, place := pick(r.dice, directories...), pick(r.dice, places...)
	if to.api == v2 {
		g.key = pick(r.dice, place, place, dir+"/", dir+"/*", dir+"/*", dir+"*", "/*")
		return g
	}
	keys := pick(r.dice, [2]string{place}, [2]string{dir}, [2]string{dir + "/", dir + "0"},
		[2]string{dir, prefixEnd(dir)}, [2]string{place, toLastKey})
	g.key, g.end = keys[0], keys[1]
	return g
}

func (r *root) setGrantV2(g grant, revoke bool) {
	patterns := map[string][]string{}
	if g.read {
		patterns["read"] = []string{g.key}
	}
	if g.write {
		patterns["write"] = []string{g.key}
	}
	change := map[string]any{"role": g.name, verb(revoke): map[string]any{"kv": patterns}}
	r.must("PUT", "/v2/auth/roles/"+g.name, inJSON(change))
}

func verb(revoke bool) string {
	if revoke {
		return "revoke"
	}
	return "grant"
}

func (r *root) setGrantV3(g grant, revoke bool) {
	p := &authpb.Permission{PermType: authpb.Permission_READWRITE, Key: []byte(g.key), RangeEnd: []byte(g.end)}
	if revoke {
		request := &pb.AuthRoleRevokePermissionRequest{Role: g.name, Key: p.Key, RangeEnd: p.RangeEnd}
		must.Return(r.t)(r.auth.RoleRevokePermission(r.context(), request))
		return
	}
	if !g.write {
		p.PermType = authpb.Permission_READ
	} else if !g.read {
		p.PermType = authpb.Permission_WRITE
	}
	must.Return(r.t)(r.auth.RoleGrantPermission(r.context(), &pb.AuthRoleGrantPermissionRequest{Name: g.name, Perm: p}))
}

// changeUser takes ann's role from her in one API, or gives it back.
func (r *root) changeUser() {
	held := role{pick(r.dice, v2, v3), ann.role}
	revoke := !slices.Contains(r.now().withdrawn, held)
	switch ctx := r.context(); {
	case held.api == v2:
		change := map[string]any{"user": ann.name, verb(revoke): []string{ann.role}}
		r.must("PUT", "/v2/auth/users/"+ann.name, inJSON(change))
	case revoke:
		must.Return(r.t)(r.auth.UserRevokeRole(ctx, &pb.AuthUserRevokeRoleRequest{Name: ann.name, Role: ann.role}))
	default:
		must.Return(r.t)(r.auth.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: ann.name, Role: ann.role}))
	}
	r.record(func(next *rules) { next.withdrawn = toggled(next.withdrawn, held) })
}

// changeShare asks to begin or end a share. The server refuses what it finds unsafe.
func (r *root) changeShare() {
	r.toggleShare(pick(r.dice, shareable...), pick(r.dice, "", "v2", "v3", "v3"))
}

// endSeveralShares shares all that it can, and then ends those shares one after another. Each end keeps
// the copy in the same API. The other API then loses its passwords, so that only the records of the
// removed copies protect its history.
func (r *root) endSeveralShares() {
	keep := pick(r.dice, v2, v3)
	if !r.now().passwords[keep] {
		keep = keep.other()
	}
	for _, dir := range shareable {
		if !slices.Contains(r.now().shares, dir) {
			r.toggleShare(dir, "")
		}
	}
	for _, dir := range r.now().shares {
		r.toggleShare(dir, keep.String())
	}
	if r.now().passwords[keep.other()] {
		r.setPasswords(keep.other(), false)
	}
}

func (r *root) toggleShare(dir, keep string) {
	method := "PUT"
	if slices.Contains(r.now().shares, dir) {
		method = "DELETE"
	}
	if _, ok := r.try(r.leader, method, "/v2/shares"+dir+"?keep="+keep, ""); ok {
		r.record(func(next *rules) {
			next.shares = toggled(next.shares, dir)
			next.dropped = [2]bool{v2: keep == "v3", v3: keep == "v2"}
		})
	}
}

// changeMapping writes or deletes a mapping, or deletes a directory of mappings. The model learns the
// result from observe, because clients may write mappings too while v2 has no passwords.
func (r *root) changeMapping() {
	key := pick(r.dice, mappingKeys...)
	if r.oneIn(3) {
		r.try(r.leader, "DELETE", "/v2/keys"+pick(r.dice, key, key, key, path.Dir(key))+"?recursive=true", "")
		return
	}
	dir, leaf := pick(r.dice, directories...), pick(r.dice, leaves...)
	r.try(r.leader, "PUT", "/v2/raw"+key, pick(r.dice, dir, dir, dir, dir+"/", dir[1:], leaf, "/", ""))
}
