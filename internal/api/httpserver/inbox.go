package httpserver

import (
	"net"
	"sync"
)

// Inbox accepts what is handed over to it. Any goroutine may call its methods.
type Inbox struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

// NewInbox returns an open Inbox.
func NewInbox() *Inbox {
	return &Inbox{conns: make(chan net.Conn), closed: make(chan struct{})}
}

// HandOver waits until the server accepts the connection. After Close it closes the connection.
func (l *Inbox) HandOver(c net.Conn) {
	select {
	case l.conns <- c:
	case <-l.closed:
		c.Close()
	}
}

// Accept implements net.Listener.
func (l *Inbox) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. The server calls it.
func (l *Inbox) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener. A connection has that of the listener that accepted it.
func (l *Inbox) Addr() net.Addr { return &net.TCPAddr{} }
