//go:build long

package law

import "slices"

// client is whom a request counts as.
type client struct {
	name  string
	role  string
	guest bool // it also has the permissions of v2's role guest
}

const guest = "guest"

var (
	outcast  = client{name: "an outcast"}  // is refused in the handshake
	impostor = client{name: "an impostor"} // has a login that does not hold
	stranger = client{name: "a stranger", guest: true}

	// A user has the same name and password in both APIs.
	superuser = client{name: "root", role: "root"}
	ann       = client{name: "ann", role: "ann"}
	bob       = client{name: "bob", role: "bob"}
	users     = []client{superuser, ann, bob}
)

// whoIs returns whom a request counts as. A login takes precedence over the certificate, even if the
// login does not hold.
func (r rules) whoIs(q request) client {
	holder := q.certificate.holder
	switch {
	case holder == outcast:
		return outcast
	case q.showsLogin() && r.holds(q.login, q.api):
		return q.login.user
	case q.showsLogin():
		return impostor
	case r.countsCertificate(q):
		holder.guest = true
		return holder
	}
	return stranger
}

// holds reports whether an API accepts a login.
func (r rules) holds(l login, through api) bool {
	return l.suits(through) && !slices.Contains(r.retired, l.password)
}

// suits reports whether a login is of the right kind. v2 takes passwords, and v3 takes tokens.
func (l login) suits(through api) bool { return (l.token != "") == (through == v3) }

// showsLogin reports whether a request has a login in a place that counts. A cookie counts only for a
// WebSocket that no other site has opened.
func (q request) showsLogin() bool {
	if q.header.Get("Cookie") == "" {
		return q.login != (login{})
	}
	_, isSocket := q.call.(socketCall)
	return isSocket && q.header.Get("Origin") != otherSite
}

// countsCertificate reports whether the certificate of a request without a login names its user.
func (r rules) countsCertificate(q request) bool {
	if _, isGRPC := q.call.(grpcCall); isGRPC {
		return true
	}
	if q.header.Get("X-Forwarded-For") != "" || q.header.Get("Forwarded") != "" {
		return false
	}
	origin := q.header.Get("Origin")
	if q.api == v2 {
		return origin != otherSite || q.call.(httpCall).method != "POST"
	}
	return r.selfManaged && origin != otherSite
}
