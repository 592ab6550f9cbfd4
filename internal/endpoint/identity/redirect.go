package identity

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
	secured := from.Scheme == "http" && to.Scheme == "https" && from.Hostname() == to.Hostname()
	if secured || from.Scheme == to.Scheme && from.Host == to.Host {
		return nil
	}
	if next.Header.Del("Authorization"); next.ContentLength != 0 && strings.Contains(from.Path, "/auth/") {
		return fmt.Errorf("redirected to %s, to which no password is sent", to.Host)
	}
	return nil
}
