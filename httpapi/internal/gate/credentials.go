package gate

import (
	"cmp"
	"encoding/base64"
	"net/http"
	"strings"

	"pando/httpapi/internal/wire"
	"pando/internal/security/access"
	"pando/internal/security/auth"
	"pando/internal/security/traffic"
)

// CredentialsOf reads who a request says that it is from: docs/dev/spec/cluster.md, section 9.2. An empty
// header is none.
func CredentialsOf(r *http.Request) auth.Credentials {
	c := auth.Credentials{From: wire.ClientAddress(r), Connection: r.RemoteAddr}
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
// that pages of other sites post.
func certifiedName(r *http.Request) string {
	if r.TLS == nil || len(r.TLS.VerifiedChains) == 0 || wire.IsForwarded(r) {
		return ""
	}
	if r.Method == http.MethodPost && access.FromOtherOrigin(r) {
		return ""
	}
	return r.TLS.VerifiedChains[0][0].Subject.CommonName
}

// Count finds the client of a request and counts the request for it. user is the name that its
// password has proved, if any.
func (g *Gate) Count(r *http.Request, user string) *traffic.Client {
	return g.CountAs(r, user, r.Method, r.URL.Path)
}

// CountAs is Count for a request that `pando top` shows with a method and a key, "" for the root.
func (g *Gate) CountAs(r *http.Request, user, method, key string) *traffic.Client {
	if user == "" && r.TLS != nil && g.Guard.CertificatesNameUsers() {
		user = certifiedName(r)
	}
	client := g.Clients.Client(traffic.Identity{
		API: traffic.V2, Address: wire.ClientAddress(r), User: user, ForwardedFor: traffic.LastForwarded(r.Header["X-Forwarded-For"]),
	})
	if client.Requested() {
		client.Describe(method, cmp.Or(key, "/"))
	}
	return client
}
