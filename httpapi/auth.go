package httpapi

import (
	"net"
	"net/http"
	"strings"

	"pando/auth"
	"pando/store"
)

const causeCredentials = "Insufficient credentials"

// credentialsOf reads who a request says that it is from: docs/spec/cluster.md, section 9.2. An empty
// header is none.
func credentialsOf(r *http.Request) auth.Credentials {
	c := auth.Credentials{From: clientOf(r)}
	if r.Header.Get("Authorization") == "" {
		c.Anonymous = true
		return c
	}
	var ok bool
	c.User, c.Password, ok = r.BasicAuth()
	c.Malformed = !ok
	return c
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

// authorizeKey checks that a client may do what it asks for on the keys API. It returns the View by
// which that was decided, and a read has to be answered from that View: in a newer one the client
// may have lost its rights. The path counts as the client sent it.
func (h *handler) authorizeKey(w http.ResponseWriter, r *http.Request, c *store.Command, a *additions) (*store.View, error) {
	return h.authorize(func(v *store.View) error {
		who := credentialsOf(r)
		who.NoWait = !mayWait(w)
		if r.Method != http.MethodGet && r.Method != http.MethodHead && withinPath(c.Path, selfPrefix) {
			return h.auth.AllowRoot(detachedContext(r), v, who) // what is mapped there can be read without a password
		}
		if a != nil && a.hidden {
			return h.auth.AllowRoot(detachedContext(r), v, who)
		}
		for _, t := range a.targets() {
			want := auth.Want{Key: clientKey(t.Path), Recursive: t.Recursive}
			if t.Recursive {
				want.Key = strings.TrimSuffix(want.Key, "/") + "/"
			}
			if err := h.auth.AllowKey(detachedContext(r), v, who, want); err != nil {
				return err
			}
		}
		if len(a.targets()) > 0 {
			return nil
		}
		return h.auth.AllowKey(detachedContext(r), v, who, auth.Want{
			Key:       strings.TrimPrefix(r.URL.Path, keysRoute),
			Write:     r.Method != http.MethodGet && r.Method != http.MethodHead,
			Recursive: c.Recursive,
		})
	})
}

// authorizeRoot checks that a client has the role root. It waits until the log has been replayed:
// before that, it is not known whether authentication is enabled.
func (h *handler) authorizeRoot(r *http.Request) error {
	if err := h.server.WaitReady(detachedContext(r)); err != nil {
		return err
	}
	_, err := h.authorize(func(v *store.View) error { return h.auth.AllowRoot(detachedContext(r), v, credentialsOf(r)) })
	return err
}

// authorize returns the View by which allow has accepted a request; without authentication that is
// the newest. If users or roles change while a password is being checked, it decides again.
func (h *handler) authorize(allow func(*store.View) error) (*store.View, error) {
	v := h.server.View()
	for v.AuthEnabled() {
		if err := allow(v); err != nil {
			return nil, err
		}
		now := h.server.View()
		if now.AuthRecords() == v.AuthRecords() {
			break
		}
		v = now
	}
	return v, nil
}
