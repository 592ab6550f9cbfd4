package endpoint

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/hex"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
)

// SocketHost is the name of a server behind a unix socket, in the Host header and in its certificate.
const SocketHost = "localhost"

// IsSocket reports whether a URL leads to a unix socket.
func IsSocket(u *url.URL) bool { return u.Scheme == "unix" || u.Scheme == "unixs" }

// socketFile returns the file in such a URL, and the route after it. The file is the first part of
// the path that is no directory.
func socketFile(u *url.URL) (file, escapedRoute string) {
	file = u.Host
	parts := strings.Split(u.EscapedPath(), "/")[1:]
	for len(parts) > 0 && isDirectory(cmp.Or(file, "/")) {
		name, _ := url.PathUnescape(parts[0]) // EscapedPath is always valid
		file, parts = file+"/"+name, parts[1:]
	}
	return file, "/" + strings.Join(parts, "/")
}

func isDirectory(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.IsDir()
}

// throughSocket returns the request as net/http takes it. That pools connections by host, so the
// socket's file stands there, in hexadecimal.
func throughSocket(r *http.Request) *http.Request {
	file, route := socketFile(r.URL)
	r = r.Clone(r.Context())
	r.URL.Scheme = strings.Replace(r.URL.Scheme, "unix", "http", 1)
	r.Host, r.URL.Host = SocketHost, hex.EncodeToString([]byte(file))
	r.URL.RawPath = route
	r.URL.Path, _ = url.PathUnescape(route) // as above
	return r
}

func dialSocket(ctx context.Context, _, address string) (net.Conn, error) {
	host, _, _ := strings.Cut(address, ":")
	file, _ := hex.DecodeString(host) // throughSocket has encoded it
	return new(net.Dialer).DialContext(ctx, "unix", string(file))
}

func socketTLS(c *tls.Config) *tls.Config {
	c = cmp.Or(c.Clone(), &tls.Config{})
	c.ServerName = cmp.Or(c.ServerName, SocketHost)
	return c
}
