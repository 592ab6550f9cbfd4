package endpoint

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
)

// KeepLogin is http.Client.CheckRedirect. It keeps a redirect from changing what a request means,
// and from taking a password to another server.
func KeepLogin(next *http.Request, before []*http.Request) error {
	if len(before) >= 10 {
		return errors.New("stopped after 10 redirects")
	}
	if IsSocket(next.URL) {
		return errors.New("redirected to a unix socket, which only the user may name")
	}
	first := before[0]
	if first.Method == http.MethodGet || first.Method == http.MethodHead {
		// Some gateways drop the query, without which a watch would be a plain read.
		next.URL.RawQuery = cmp.Or(next.URL.RawQuery, first.URL.RawQuery)
	} else if err := repeatWrite(next, first); err != nil {
		return err
	}
	return confineLogin(next, first.URL)
}

// repeatWrite makes next the same write as first. After 301 and 302, net/http would send a GET, whose
// success would pass for the write's. A write follows no redirect to another route, such as a login
// page, and no 303, which may mean that it was carried out. The caller then gets the redirect itself.
func repeatWrite(next, first *http.Request) (err error) {
	if next.Response.StatusCode == http.StatusSeeOther || routeOf(next.URL) != routeOf(first.URL) {
		return http.ErrUseLastResponse
	}
	next.Method, next.URL.RawQuery = first.Method, first.URL.RawQuery
	next.Header["Content-Type"] = first.Header["Content-Type"]
	next.ContentLength, next.GetBody = first.ContentLength, first.GetBody
	if first.GetBody != nil {
		next.Body, err = first.GetBody()
	}
	return err
}

// routeOf returns a URL's path without a final slash, and without a gateway's prefix before /v2/.
func routeOf(u *url.URL) string {
	start := max(0, strings.Index(u.Path, "/v2/"))
	return strings.TrimSuffix(u.Path[start:], "/")
}

// confineLogin lets a login follow a redirect only within its server, or to https on the same host.
// net/http would also send it to other ports and to subdomains.
func confineLogin(next *http.Request, from *url.URL) error {
	to := next.URL
	secured := from.Scheme == "http" && to.Scheme == "https" && from.Hostname() == to.Hostname()
	if secured || (from.Scheme == to.Scheme && from.Host == to.Host) {
		return nil
	}
	next.Header.Del("Authorization")
	if next.ContentLength != 0 && strings.Contains(from.Path, "/auth/") {
		return fmt.Errorf("redirected to %s, to which no password is sent", to.Host)
	}
	return nil
}
