package ports

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"syscall"

	"pando/config"
)

// listenFile binds a unix socket. What a process that was killed has left behind is replaced.
func listenFile(a config.Listen) (net.Listener, error) {
	l, err := net.Listen("unix", a.File)
	if errors.Is(err, syscall.EADDRINUSE) && abandoned(a.File) && os.Remove(a.File) == nil {
		l, err = net.Listen("unix", a.File)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot listen on %s: %w", a.URL, err)
	}
	return fileListener{l}, nil
}

// abandoned reports whether a file is a socket that nobody listens on.
func abandoned(file string) bool {
	is, err := os.Lstat(file)
	if err != nil || is.Mode()&fs.ModeSocket == 0 {
		return false
	}
	c, err := net.Dial("unix", file)
	if err == nil {
		c.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

type fileListener struct{ net.Listener }

// Accept implements net.Listener.
func (l fileListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return fileConn{c.(*net.UnixConn)}, nil
}

// fileConn is a connection whose client has no address. It could choose a file's name that looks like one.
type fileConn struct{ *net.UnixConn }

// RemoteAddr implements net.Conn.
func (fileConn) RemoteAddr() net.Addr { return &net.UnixAddr{Name: "@", Net: "unix"} }

// dialFile has an HTTP client connect to a unix socket, whatever the URL says.
func dialFile(file string) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", file)
	}
}
