package keysapi

import (
	"cmp"
	"context"
	"net/http"
	"net/netip"
	"path"
	"slices"
	"strings"

	"pando/httpapi/internal/wire"
	"pando/internal/security/access"
	"pando/internal/security/auth"
	"pando/internal/security/policy"
	"pando/store"
	"pando/tree"
)

// Reach returns the requests that show or change a key, each with the check that this package makes for
// it. Raw requests, transactions, watches and reads of the past make the same claims as these requests.
func (h *Handler) Reach(ctx context.Context, v *store.View, key string, mappings []policy.Mapping) policy.Reach {
	key = path.Clean("/" + key)
	r := &reach{ctx: ctx, guard: h.gate.Guard, view: v, now: h.gate.Guard.At(v)}
	read := policy.Request{Shows: true}
	if n, missing := v.Lookup(wire.KeysPrefix + key); missing == nil && n.Dir() {
		r.add(read, http.MethodGet, key, true) // to read a directory is to read all that is below it
		read.Way = "listing " + policy.Word(key)
	}
	r.add(read, http.MethodGet, key, false)
	if key != "/" { // the root is read-only
		r.add(policy.Request{Shows: true, Writes: true}, http.MethodPut, key, false)
	}
	hidden := false
	for below := key; below != "/"; below = path.Dir(below) {
		hidden = hidden || strings.HasPrefix(path.Base(below), "_")
		r.addDirectory(path.Dir(below), key, hidden)
	}
	if !r.now.HidesFromV2(key, false) {
		for _, m := range mappings {
			if withinPath(key, m.Key) {
				r.Mapped = append(r.Mapped, m.Clients)
			}
		}
	}
	r.Mapped = slices.Compact(r.Mapped)
	return r.Reach
}

// reach collects the requests for one key.
type reach struct {
	policy.Reach
	ctx   context.Context
	guard *access.Guard
	view  *store.View
	now   access.State
}

// addDirectory adds the requests for a directory above the key. hidden says that its listings omit the key.
func (r *reach) addDirectory(dir, key string, hidden bool) {
	isParent, word := dir == path.Dir(key), policy.Word(dir)
	if isParent && !hidden {
		r.add(policy.Request{Way: "listing " + word, Shows: true}, http.MethodGet, dir, false)
	}
	if !hidden {
		r.add(policy.Request{Way: "a recursive read of " + word, Shows: true}, http.MethodGet, dir, true)
	}
	if dir != "/" {
		r.add(policy.Request{Way: "a TTL on " + word, Writes: true}, http.MethodPut, dir, false)
	}
	if isParent && isInOrderName(path.Base(key)) {
		r.add(policy.Request{Way: "a POST to " + word, Writes: true}, http.MethodPost, dir, false)
	}
}

// isInOrderName reports whether a POST could give a key this name.
func isInOrderName(name string) bool {
	return len(name) == 20 && strings.Trim(name, "0123456789") == ""
}

// add adds a request with and without a final slash, because roles match the path as it is sent.
func (r *reach) add(request policy.Request, method, key string, recursive bool) {
	key = strings.TrimSuffix(key, "/")
	command := &store.Command{Method: method, Path: wire.KeysPrefix + key, Recursive: recursive}
	for _, sent := range []string{key, key + "/"} {
		asked := claimOf(auth.Credentials{}, sent, command, method != http.MethodGet)
		request.Check = func(who auth.Credentials) error {
			asked.who = who
			return asked.check(r.ctx, r.guard, r.view, r.now)
		}
		if sent != key {
			request.Way = cmp.Or(request.Way, "only as "+policy.Word(sent))
		}
		r.Requests = append(r.Requests, request)
	}
}

// Mappings returns all that /v2/self shows, in the order of the clients.
func Mappings(v *store.View) (all []policy.Mapping) {
	root, missing := v.Lookup(selfPrefix)
	if missing != nil {
		return nil
	}
	for dir := range root.Children() {
		ip, err := netip.ParseAddr(dir.Name())
		if err != nil {
			continue
		}
		read := (&self{ip: ip.Unmap()}).mappingDirs() // a misspelled address or network maps nothing
		add := func(clients string, n *tree.Node) {
			if slices.Contains(read, selfPrefix+"/"+clients) {
				all = append(all, mappingsIn(n, clients)...)
			}
		}
		add(dir.Name(), dir)
		for bits := range dir.Children() {
			add(dir.Name()+"/"+bits.Name(), bits)
		}
	}
	slices.SortStableFunc(all, func(a, b policy.Mapping) int { return cmp.Compare(a.Clients, b.Clients) })
	return all
}

func mappingsIn(dir *tree.Node, clients string) (all []policy.Mapping) {
	for file := range dir.Children() {
		if key := mappedKey(file); key != "" {
			all = append(all, policy.Mapping{Clients: clients, Key: key})
		}
	}
	return all
}
