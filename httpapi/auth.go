package httpapi

import (
	"context"
	"encoding/base64"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"pando/auth"
	"pando/eventhistory"
	"pando/internal/guard/access"
	"pando/internal/history/traffic"
	"pando/store"
)

const causeCredentials = "Insufficient credentials"

// credentialsOf reads who a request says that it is from: docs/dev/spec/cluster.md, section 9.2. An empty
// header is none.
func credentialsOf(r *http.Request) auth.Credentials {
	c := auth.Credentials{From: clientOf(r), Connection: r.RemoteAddr}
	header := r.Header["Authorization"]
	if len(header) == 0 || header[0] == "" {
		if c.Anonymous, c.Certified = true, certifiedName(r); c.Certified != "" {
			c.Generation = r.TLS.VerifiedChains[0][0].Subject.SerialNumber
		}
		return c
	}
	var ok bool
	c.User, c.Password, ok = basicAuth(header[0])
	c.Malformed = !ok
	return c
}

// basicAuth is http.Request.BasicAuth with one allocation.
func basicAuth(header string) (user, password string, ok bool) {
	const scheme = "Basic "
	if len(header) < len(scheme) || !strings.EqualFold(header[:len(scheme)], scheme) {
		return "", "", false
	}
	var decoded [64]byte
	pair, err := base64.StdEncoding.AppendDecode(decoded[:0], []byte(header[len(scheme):]))
	if user, password, ok = strings.Cut(string(pair), ":"); err != nil || !ok {
		return "", "", false
	}
	return user, password, true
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
	end := strings.LastIndexByte(r.RemoteAddr, ':') // each login asks, and net.SplitHostPort takes long
	if end < 0 {
		return r.RemoteAddr
	}
	return strings.TrimSuffix(strings.TrimPrefix(r.RemoteAddr[:end], "["), "]")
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

func ruleOf(route access.Route, r *http.Request) access.Rule {
	if isRead(r) {
		return route.Read
	}
	return route.Change
}

// guarded calls f for the clients that the class of a route admits, as its cost allows.
func (h *handler) guarded(route access.Route, f http.HandlerFunc, checks []precheck) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !h.Guard.Serves(h.server.View(), route.Served) {
			h.failMessage(w, r, errNotServed)
			return
		}
		for _, check := range checks {
			if !check(w, r) {
				return
			}
		}
		at, user, err := h.authorizeRoute(w, r, route)
		if err == nil && route.Change.Class == access.Users && !isRead(r) {
			h.catchUpWithRecords(r)
			at, user, err = h.authorizeRoute(w, r, route) // by what is known now
		}
		if err != nil {
			h.recordRefusal(r, h.count(r, ""), nil, err)
			h.failMessage(w, r, err)
			return
		}
		if at == 0 || isRead(r) {
			h.inTurn(w, r, route, user, f)
			return
		}
		ctx := traffic.WithClient(r.Context(), h.count(r, user))
		h.inTurn(w, r.WithContext(&access.Admission{Context: ctx, At: at, Decide: func() error {
			_, _, err := h.authorizeRoute(w, r, route)
			return err
		}}), route, user, f)
	}
}

// authorizeRoute returns the log index of the state that has admitted a request, 0 if none was
// asked, and the user whose password it has checked. It leaves the class Keys to the handler, which
// knows the key.
func (h *handler) authorizeRoute(w http.ResponseWriter, r *http.Request, route access.Route) (at uint64, user string, err error) {
	class := ruleOf(route, r).Class
	if class == access.Public || class == access.Keys {
		return 0, "", nil
	}
	if err := h.awaitState(w, r); err != nil {
		return 0, "", err
	}
	v, err := h.authorize(route.Served, func(v *store.View, now access.State) error {
		need, who := now.Need(access.V2, class), credentialsOf(r)
		user = ""
		if need != access.Anybody {
			user = who.User
		}
		return h.Guard.Allow(detachedContext(r), v, need, who, auth.Want{})
	})
	if err != nil {
		return 0, "", err
	}
	return v.RaftIndex, user, nil
}

// awaitState waits until the member knows whether there are passwords.
func (h *handler) awaitState(w http.ResponseWriter, r *http.Request) error {
	ctx := detachedContext(r)
	if isRead(r) || h.Guard.CaughtUp() {
		return h.server.WaitReady(ctx)
	}
	if !mayWait(w) {
		return errMustWait
	}
	began := time.Now()
	if err := h.server.WaitReady(ctx); err != nil {
		return err
	}
	if err := h.Guard.CatchUp(ctx); err != nil {
		return err
	}
	return dropIfAbandoned(w, r, began)
}

// authorizeKey checks that a client may do what it asks for on the keys API. It returns the View by
// which that was decided, and a read has to be answered from that View: in a newer one the client
// may have lost its rights. user is the one whose password was right, if one was checked.
func (h *handler) authorizeKey(w http.ResponseWriter, r *http.Request, c *store.Command, a *additions, mayWait bool) (v *store.View, user string, err error) {
	v, err = h.authorize(access.WithV2, func(v *store.View, now access.State) error {
		user = ""
		if !now.Any() {
			return nil
		}
		asked := claimOf(credentialsOn(w, r), r, c, a)
		asked.who.NoWait = !mayWait
		err := asked.check(detachedContext(r), h.Guard, v, now)
		if err == nil && (now.V2 || len(asked.targets) == 0 && now.ClassOfPath(clientKey(asked.path), asked.subtree) == access.Shared) {
			user = asked.who.User
		}
		return err
	})
	return v, user, err
}

// claim is all of a request on the keys API that counts for its rights.
type claim struct {
	who     auth.Credentials
	want    auth.Want // with the path as the client sent it, which is what roles match
	path    string    // in the tree
	subtree bool      // it reads, or may remove, what is below the path
	forRoot bool      // while v2 has passwords
	targets []eventhistory.Target
}

func claimOf(who auth.Credentials, r *http.Request, c *store.Command, a *additions) claim {
	key, _ := keyAsSent(r.URL.Path)
	return claim{
		who:  who,
		want: auth.Want{Key: key, Write: !isRead(r), Recursive: c.Recursive},
		path: c.Path, targets: a.targets(),
		// A PUT can give a directory a TTL, which removes all that is below it.
		subtree: c.Recursive || r.Method == http.MethodPut || r.Method == http.MethodDelete,
		// What is mapped below selfPrefix can be read without a password.
		forRoot: !isRead(r) && withinPath(c.Path, selfPrefix) || a != nil && a.hidden,
	}
}

func (c *claim) check(ctx context.Context, guard *access.Guard, v *store.View, now access.State) error {
	if now.V2 && c.forRoot {
		return guard.Allow(ctx, v, access.RootV2, c.who, auth.Want{})
	}
	if len(c.targets) == 0 {
		return guard.Allow(ctx, v, now.Need(access.V2, now.ClassOfPath(clientKey(c.path), c.subtree)), c.who, c.want)
	}
	for _, t := range c.targets {
		want := auth.Want{Key: clientKey(t.Path), Recursive: t.Recursive}
		if t.Recursive {
			want.Key = strings.TrimSuffix(want.Key, "/") + "/"
		}
		if err := guard.Allow(ctx, v, now.Need(access.V2, now.ClassOfPath(want.Key, t.Recursive)), c.who, want); err != nil {
			return err
		}
	}
	return nil
}

// permit is the claim of a watch, which is checked again whenever the rules have changed.
type permit struct {
	claim
	at uint64 // the log index of the state that admitted it last
}

// permitFor keeps nothing of the request's own memory.
func permitFor(r *http.Request, c *store.Command, a *additions, admitted *store.View) *permit {
	p := &permit{claimOf(credentialsOf(r), r, c, a), admitted.RaftIndex}
	p.want.Key = strings.Clone(p.want.Key)
	p.who.NoWait = true // a password that is not remembered ends the watch
	return p
}

// memory is how many bytes the client has made a permit take. p may be nil.
func (p *permit) memory() int {
	if p == nil {
		return 0
	}
	return len(p.want.Key) + len(p.who.User) + len(p.who.Password)
}

// renew returns nil if the watch may show what has been published so far. With who.NoWait it never waits.
func (p *permit) renew(h *handler) error {
	if !h.Guard.Outdated(p.at) {
		return nil
	}
	v, err := h.authorize(access.WithV2, func(v *store.View, now access.State) error {
		return p.check(context.Background(), h.Guard, v, now)
	})
	if err == nil {
		p.at = v.RaftIndex
	}
	return err
}

// authorize returns the View by which allow has accepted a request. If users or roles change while
// a password is being checked, it decides again.
func (h *handler) authorize(served access.Served, allow func(*store.View, access.State) error) (*store.View, error) {
	for v := h.server.View(); h.Guard.Serves(v, served); {
		if err := allow(v, h.Guard.At(v)); err != nil {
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
