//go:build long

package law

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"slices"

	"pando/test/harness/server"
)

// certificate is what a connection shows in its handshake. It never changes: a revocation makes a copy.
type certificate struct {
	name   string // for reports
	pair   tls.Certificate
	holder client // outcast if the client port has to refuse the certificate
}

// noTLS takes the place of a certificate on a URL without TLS.
var noTLS = &certificate{name: "no TLS", holder: stranger}

func unacceptable(name string, pair tls.Certificate) *certificate {
	return &certificate{name, pair, outcast}
}

// login is a password, or a token that was given out for that password. The zero value is no login.
type login struct {
	user     client
	password string // NAME:PASSWORD
	token    string
}

var guess = login{user: impostor, password: "root:guess"}

func (l login) authorization() string {
	if l.token != "" {
		return l.token
	}
	return server.BasicAuth(l.password)
}

// sender is all that a request shows about whom it comes from.
type sender struct {
	certificate *certificate
	login       login
	header      http.Header // carries the login, and may name a proxy or a web page; metadata in gRPC
}

func (s sender) String() string {
	return fmt.Sprintf("%s, password %q, %v", s.certificate.name, s.login.password, s.header)
}

// intended returns the client whose rights a sender hopes for.
func (s sender) intended() client {
	if s.login != (login{}) {
		return s.login.user
	}
	return s.certificate.holder
}

// pickSender prefers a sender that hopes for some rights, because a request without any is refused early.
// A devious sender is more likely to have a certificate, and to show a proof that does not hold.
func (r *run) pickSender(through api, to *member, devious bool) sender {
	s, now := r.anySender(through, to, devious), r.root.now()
	if now.passwords[through] && s.intended() != superuser && len(now.grantsOf(s.intended(), through)) == 0 {
		return r.anySender(through, to, devious)
	}
	return s
}

func (r *run) anySender(through api, to *member, devious bool) sender {
	rarity := 8
	if devious {
		rarity = 2
	}
	s := sender{certificate: noTLS, header: http.Header{}}
	if r.selfManaged || r.oneIn(rarity) {
		s.certificate = pick(r.dice, r.root.certificates...)
	}
	if r.oneIn(8 * rarity) {
		s.certificate = pick(r.dice, r.unacceptable...)
	}
	if len(r.root.revoked) > 0 && r.oneIn(8*rarity) {
		s.certificate = pick(r.dice, r.root.revoked...)
	}
	switch {
	case r.oneIn(4), s.certificate != noTLS && r.oneIn(3):
	case r.oneIn(rarity):
		s.login = r.stolenLogin(through, to)
	default:
		s.login = r.root.loginOf(pick(r.dice, ann, bob), through)
	}
	return s
}

// stolenLogin returns a login that root has once given out. It prefers those that the member would accept
// but for a new password. It returns no valid login of root, because the model has no room for a second root.
func (r *run) stolenLogin(through api, to *member) login {
	known, anyKind := r.root.history[to.applied], r.oneIn(3)
	loot := []login{guess}
	for _, l := range r.root.logins {
		retired := slices.Contains(known.retired, l.password)
		if retired && l.suits(through) {
			loot = append(loot, l)
		} else if anyKind && (retired || l.user != superuser) {
			loot = append(loot, l)
		}
	}
	return pick(r.dice, loot...)
}

const otherSite = "https://other.example"

// placeLogin puts the login into one of the headers in which a client may send it.
func (d dice) placeLogin(q request) {
	if q.login != (login{}) {
		place := pick(d, placesOfLogin(q)...)
		q.header.Set(place[0], place[1]+q.login.authorization())
	}
}

// addSource may let a request come through a proxy, or from a web page.
func (d dice) addSource(q request, ownSite string) {
	switch d.IntN(8) {
	case 0:
		q.header.Set("X-Forwarded-For", otherAddress)
	case 1:
		q.header.Set("Forwarded", "for="+otherAddress)
	case 2:
		q.header.Set("Origin", ownSite)
	case 3, 4, 5:
		q.header.Set("Origin", otherSite)
	}
}

// placesOfLogin returns the names of headers, each with the text that precedes the login.
func placesOfLogin(q request) [][2]string {
	usual, bearer, cookie := [2]string{"Authorization"}, [2]string{"Authorization", "Bearer "}, [2]string{"Cookie", "token="}
	if q.api == v2 || q.login.token == "" {
		return [][2]string{usual}
	}
	switch q.call.(type) {
	case grpcCall:
		return [][2]string{{"Token"}, {"Token"}, usual, bearer}
	case socketCall:
		return [][2]string{usual, cookie, cookie, {subprotocols}, {subprotocols, "Bearer, "}}
	}
	return [][2]string{usual, usual, usual, bearer, {"Grpc-Metadata-Token"}, cookie}
}
