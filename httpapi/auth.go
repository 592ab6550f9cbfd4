package httpapi

import (
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"

	"pando/auth"
	"pando/internal/access"
	"pando/store"
)

const causeCredentials = "Insufficient credentials"

// credentialsOf reads who a request says that it is from: docs/spec/cluster.md, section 9.2. An empty
// header is none.
func credentialsOf(r *http.Request) auth.Credentials {
	c := auth.Credentials{From: clientOf(r), Connection: r.RemoteAddr}
	if r.Header.Get("Authorization") == "" {
		c.Anonymous, c.Certified = true, certifiedName(r)
		return c
	}
	var ok bool
	c.User, c.Password, ok = r.BasicAuth()
	c.Malformed = !ok
	return c
}

// certifiedName is the common name of the client's verified certificate, if the request is the
// holder's own. A proxy shows its certificate for all of its clients, and a browser for the forms
// that pages of any site post.
func certifiedName(r *http.Request) string {
	if r.TLS == nil || len(r.TLS.VerifiedChains) == 0 || isForwarded(r) ||
		r.Method == http.MethodPost && r.Header["Origin"] != nil {
		return ""
	}
	return r.TLS.VerifiedChains[0][0].Subject.CommonName
}

// isForwarded reports whether a proxy has passed the request on.
func isForwarded(r *http.Request) bool {
	return r.Header["X-Forwarded-For"] != nil || r.Header["Forwarded"] != nil
}

// unixClient is the address of all clients that come through a unix socket.
const unixClient = "@"

// clientOf is the address of the client, without its port.
func clientOf(r *http.Request) string {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return r.RemoteAddr
	}
	return host
}

// errNotServed says that a route does not exist, because the v2 API is off.
var errNotServed = errors.New("404 page not found: the v2 API is off; --enable-v2 turns it on")

func isRead(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// precheck answers a request that makes no sense on its route, and then returns false. As in etcd,
// that comes before the credentials are looked at.
type precheck func(w http.ResponseWriter, r *http.Request) bool

// only is the precheck that refuses other methods than those given.
func only(methods ...string) precheck {
	list := []string{strings.Join(methods, ",")}
	return func(w http.ResponseWriter, r *http.Request) bool {
		ok := slices.Contains(methods, r.Method)
		if !ok {
			notAllowed(w, list)
		}
		return ok
	}
}

// guarded calls f for the clients that the class of a route admits.
func (h *handler) guarded(route access.Route, f http.HandlerFunc, checks []precheck) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !h.guard.Serves(h.server.View(), route.Served) {
			h.failMessage(w, r, errNotServed)
			return
		}
		for _, check := range checks {
			if !check(w, r) {
				return
			}
		}
		if err := h.authorizeRoute(w, r, route); err != nil {
			h.failMessage(w, r, err)
			return
		}
		f(w, r)
	}
}

// authorizeRoute leaves the class Keys to the handler, which knows the key.
func (h *handler) authorizeRoute(w http.ResponseWriter, r *http.Request, route access.Route) error {
	class := route.Change
	if isRead(r) {
		class = route.Read
	}
	if class == access.Public || class == access.Keys {
		return nil
	}
	if err := h.awaitState(w, r); err != nil {
		return err
	}
	_, err := h.authorize(route.Served, func(v *store.View, now access.State) error {
		return h.guard.Allow(detachedContext(r), v, now.Need(access.V2, class), credentialsOf(r), auth.Want{})
	})
	return err
}

// awaitState waits until the member knows whether there are passwords.
func (h *handler) awaitState(w http.ResponseWriter, r *http.Request) error {
	if err := h.server.WaitReady(detachedContext(r)); err != nil || h.guard.CaughtUp() || isRead(r) {
		return err
	}
	if !mayWait(w) {
		return auth.ErrUnverified
	}
	return h.guard.CatchUp(detachedContext(r))
}

// authorizeKey checks that a client may do what it asks for on the keys API. It returns the View by
// which that was decided, and a read has to be answered from that View: in a newer one the client
// may have lost its rights. For roles, the path counts as the client sent it.
func (h *handler) authorizeKey(w http.ResponseWriter, r *http.Request, c *store.Command, a *additions, p *progress) (*store.View, error) {
	return h.authorize(access.WithV2, func(v *store.View, now access.State) error {
		if p.loggedIn = false; !now.Any() {
			return nil
		}
		ctx, who := detachedContext(r), credentialsOf(r)
		who.NoWait = !mayWait(w)
		allow := func(need access.Need, want auth.Want) error {
			p.loggedIn = p.loggedIn || need.Login() || need == access.UserOrGuest && !who.Anonymous
			return h.guard.Allow(ctx, v, need, who, want)
		}
		// What is mapped below selfPrefix can be read without a password.
		if now.V2 && (!isRead(r) && withinPath(c.Path, selfPrefix) || a != nil && a.hidden) {
			return allow(access.RootV2, auth.Want{})
		}
		for _, t := range a.targets() {
			want := auth.Want{Key: clientKey(t.Path), Recursive: t.Recursive}
			if t.Recursive {
				want.Key = strings.TrimSuffix(want.Key, "/") + "/"
			}
			need := now.Need(access.V2, now.ClassOfPath(want.Key, t.Recursive))
			if err := allow(need, want); err != nil {
				return err
			}
		}
		if len(a.targets()) > 0 {
			return nil
		}
		// A PUT can give a directory a TTL, which removes all that is below it.
		subtree := c.Recursive || r.Method == http.MethodPut || r.Method == http.MethodDelete
		need := now.Need(access.V2, now.ClassOfPath(clientKey(c.Path), subtree))
		return allow(need, auth.Want{
			Key: strings.TrimPrefix(r.URL.Path, keysRoute), Write: !isRead(r), Recursive: c.Recursive,
		})
	})
}

// authorize returns the View by which allow has accepted a request. If users or roles change while
// a password is being checked, it decides again.
func (h *handler) authorize(served access.Served, allow func(*store.View, access.State) error) (*store.View, error) {
	for v := h.server.View(); h.guard.Serves(v, served); {
		if err := allow(v, h.guard.At(v)); err != nil {
			return nil, err
		}
		now := h.server.View()
		if now.AuthRecords() == v.AuthRecords() {
			return v, nil
		}
		v = now
	}
	return nil, errNotServed
}
