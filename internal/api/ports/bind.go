package ports

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"syscall"

	"go.uber.org/zap"

	"golang.org/x/sys/unix"

	"pando/config"
	"pando/internal/network/netaddr"
	"pando/internal/network/urls"
)

// listen binds all addresses, before anything of the data directory is touched.
// A default second port that somebody else has costs a warning; any other
// address that cannot be had is a reason not to start.
func listen(addrs []config.Listen, log *zap.Logger) (ls listeners, err error) {
	sockets, err := distinct(addrs, log)
	if err != nil {
		return nil, err
	}
	for _, a := range addrs {
		if a.File == "" {
			continue
		}
		l, err := listenFile(a)
		if err != nil {
			ls.close()
			return nil, err
		}
		ls = append(ls, listener{l, a.Secure(), a.OnlyRPC})
	}
	for _, s := range sockets {
		l, err := s.listen()
		switch {
		case err == nil:
			ls = append(ls, listener{l, s.Secure(), s.OnlyRPC})
		case s.Optional:
			log.Warn("the default second port is in use and is skipped", zap.String("url", s.URL), zap.Error(err))
		default:
			ls.close()
			return nil, fmt.Errorf("cannot listen on %s: %w%s", s.URL, err, bindAdvice(err, s))
		}
	}
	if len(ls) == 0 {
		return nil, errors.New("none of the addresses to listen on could be bound")
	}
	return ls, nil
}

// socketAddr is where a URL is listened on.
type socketAddr struct {
	config.Listen
	at netip.AddrPort // :: is every interface, with IPv4 or IPv6
}

func (s socketAddr) address() string {
	if s.at.Addr().IsUnspecified() {
		return fmt.Sprintf(":%d", s.at.Port()) // works without IPv6, too
	}
	return s.at.String()
}

// covers reports whether what connects to other arrives here. Port 0 is another one each time.
func (s socketAddr) covers(other socketAddr) bool {
	return s.at.Port() != 0 && s.at.Port() == other.at.Port() && (s.at == other.at || s.at.Addr().IsUnspecified())
}

// distinct resolves the hosts and leaves out what another address covers, as 127.0.0.1 does localhost, and 0.0.0.0 both. It
// passes over unix sockets.
func distinct(addrs []config.Listen, log *zap.Logger) ([]socketAddr, error) {
	var all []socketAddr
	for _, a := range addrs {
		if a.File != "" {
			continue
		}
		s, err := resolve(a)
		if err != nil {
			return nil, err
		}
		if host, _, _ := net.SplitHostPort(a.Address); s.at.Addr().IsLoopback() && !netaddr.IsLoopback(host) {
			log.Warn(fmt.Sprintf("no other machine can connect to %s: here %s is the loopback address %s (see /etc/hosts). "+
				"Listen on an address of this machine, or on 0.0.0.0", a.URL, host, s.at.Addr()))
		}
		all = append(all, s)
	}
	var kept []socketAddr
	for i, s := range all {
		by := -1
		for j, other := range all {
			if i != j && other.covers(s) && (j < i || !s.covers(other)) {
				by = j
			}
		}
		switch {
		case by < 0:
			kept = append(kept, s)
		case s.Secure() != all[by].Secure():
			return nil, fmt.Errorf("cannot listen on both %s and %s: they are one port, which speaks either http or https; give each its own port", s.URL, all[by].URL)
		case s.OnlyRPC != all[by].OnlyRPC:
			return nil, fmt.Errorf("cannot listen on both %s and %s: --listen-client-http-urls needs ports of its own", s.URL, all[by].URL)
		default:
			log.Info(s.URL + " is served together with " + all[by].URL + ": they are the same address")
		}
	}
	return kept, nil
}

func resolve(a config.Listen) (socketAddr, error) {
	host, port, err := net.SplitHostPort(a.Address)
	if err != nil {
		return socketAddr{}, fmt.Errorf("cannot listen on %s: %w", a.URL, err)
	}
	ips, err := urls.Resolve(context.Background(), cmp.Or(host, "::"))
	if err != nil {
		return socketAddr{}, fmt.Errorf("cannot listen on %s: %w; write an address of this machine, or http://0.0.0.0:%s for all", a.URL, err, port)
	}
	at, err := netip.ParseAddrPort(net.JoinHostPort(ips[0], port))
	if at.Addr().IsUnspecified() {
		at = netip.AddrPortFrom(netip.IPv6Unspecified(), at.Port())
	}
	return socketAddr{a, at}, err
}

// bindAdvice says what can be done about an address that cannot be had.
func bindAdvice(err error, s socketAddr) string {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Sprintf("; as root, ss -ltnp 'sport = :%d' shows which process has the port", s.at.Port())
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		var own []string
		addresses, _ := net.InterfaceAddrs()
		for _, a := range addresses {
			if n, ok := a.(*net.IPNet); ok && !n.IP.IsLinkLocalUnicast() {
				own = append(own, n.IP.String())
			}
		}
		return fmt.Sprintf("; this machine has %s, and 0.0.0.0 is all of them", strings.Join(own, ", "))
	case errors.Is(err, syscall.EACCES):
		return "; ports below 1024 need root: choose another or give the process CAP_NET_BIND_SERVICE"
	}
	return ""
}

// listen binds the address. Package net sets SO_REUSEADDR.
func (s socketAddr) listen() (net.Listener, error) {
	lc := net.ListenConfig{KeepAlive: keepAlive}
	lc.SetMultipathTCP(false) // it makes each accept dearer, also for clients that do not use it
	options := inheritedKeepAlive()
	if options != nil {
		lc.KeepAlive = -1 // package net would make four system calls for each connection
	}
	if s.ReusePort {
		options = append(options, socketOption{unix.SOL_SOCKET, unix.SO_REUSEPORT, 1})
	}
	lc.Control = func(_, _ string, c syscall.RawConn) (err error) {
		refused := c.Control(func(fd uintptr) {
			for _, o := range options {
				err = errors.Join(err, unix.SetsockoptInt(int(fd), o.level, o.name, o.value))
			}
		})
		return errors.Join(refused, err)
	}
	return lc.Listen(context.Background(), "tcp", s.address())
}

// socketOption is the arguments of setsockopt(2).
type socketOption struct{ level, name, value int }
