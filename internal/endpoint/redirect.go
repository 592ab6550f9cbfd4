package endpoint

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// KeepLogin is http.Client.CheckRedirect. A login follows a redirect only within its server, or to
// https on the same host. net/http would also send it to other ports and to subdomains.
func KeepLogin(next *http.Request, before []*http.Request) error {
	if len(before) >= 10 {
		return errors.New("stopped after 10 redirects")
	}
	from, to := before[0].URL, next.URL
	if IsSocket(to) {
		return errors.New("redirected to a unix socket, which only the user may name")
	}
	secured := from.Scheme == "http" && to.Scheme == "https" && from.Hostname() == to.Hostname()
	if secured || from.Scheme == to.Scheme && from.Host == to.Host {
		return nil
	}
	next.Header.Del("Authorization")
	if next.ContentLength != 0 && strings.Contains(from.Path, "/auth/") {
		return fmt.Errorf("redirected to %s, to which no password is sent", to.Host)
	}
	return nil
}
