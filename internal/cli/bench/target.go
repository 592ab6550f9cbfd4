package bench

import (
	"cmp"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
)

// target is the server that a connection goes to.
type target struct {
	host string      // and port
	tls  *tls.Config // nil: plain
	auth string      // header line with the password, or ""
}

// address is the host:port of an endpoint.
func address(endpoint string) (host string, secure bool, err error) {
	u, err := url.Parse(endpoint)
	if err != nil {
		u = &url.URL{} // as 127.0.0.1:2379, whose error tells of segments and colons
	}
	port, known := map[string]string{"http": "80", "https": "443"}[u.Scheme]
	if !known || u.Hostname() == "" || u.User != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" {
		return "", false, noEndpoint(endpoint)
	}
	if u.Port() != "" {
		port = u.Port()
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return "", false, noEndpoint(endpoint)
		}
	}
	return net.JoinHostPort(u.Hostname(), port), u.Scheme == "https", nil
}

func noEndpoint(endpoint string) error {
	return fmt.Errorf("--endpoints %s: want a URL like http://127.0.0.1:2379", endpoint)
}

// target is where connection i goes: to each endpoint in turn.
func (o *Options) target(i int) target {
	host, secure, _ := address(o.Endpoints[i%len(o.Endpoints)]) // check has seen it
	t := target{host: host}
	if secure {
		t.tls = cmp.Or(o.TLS.Clone(), &tls.Config{})
		t.tls.ServerName, _, _ = net.SplitHostPort(host) // address has joined it
	}
	if o.Username != "" {
		t.auth = "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(o.Username)) + "\r\n"
	}
	return t
}
