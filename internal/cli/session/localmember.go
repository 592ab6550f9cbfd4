package session

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pando/config"
	"pando/internal/cluster/start/enroll"
	"pando/internal/network/netaddr"
	"pando/internal/network/urls"
	"pando/internal/security/ca"
)

// This file finds the self-managed member on this machine for a client that was given no
// server, so that the client needs no `pando env`.
//
// Such a client has always gone to the default addresses, and scripts rely on that. So a member is
// chosen only if no other server listens there, and only after it has shown the key that is in its
// directory. Root's certificate is sent after that check, and other machines are never asked.

// PackageDataDir is where the package's unit has the data.
const PackageDataDir = "/var/lib/pando"

// localPatience bounds the search, in case a server accepts a connection and says nothing.
const localPatience = 10 * time.Second

var defaultAddresses = []string{"127.0.0.1:2379", "127.0.0.1:4001"}

// serverSettings are the flags of both clients that name a server or a user. Each has a variable, too.
var serverSettings = []string{
	"endpoints", "endpoint", "peers", "discovery-srv", "ca-file", "cacert",
	"insecure-transport", "insecure-skip-tls-verify",
	"cert-file", "cert", "key-file", "key", "username", "user", "password", "auth-jwt-token",
}

// LocalDirs returns the data directories in which a member may be, by the settings that the server would
// go by. The arguments are the values of its flags. named says that a setting gives the directory.
func LocalDirs(dataDir, name, configFile string) (dirs []string, named bool, err error) {
	dir, name, err := config.FindDataDir(dataDir, name, configFile)
	switch {
	case err != nil:
		return nil, false, err
	case dir != "":
		return []string{dir}, true, nil
	}
	dirs = []string{cmp.Or(name, config.HostName()) + ".etcd", PackageDataDir}
	// A member with --name has another default directory. If it is the only one here, it is meant.
	here := DirsInWorkingDir()
	if name == "" && len(here) == 1 && here[0] != dirs[0] {
		dirs = append(dirs, here[0])
	}
	return dirs, false, nil
}

// DirsInWorkingDir returns the directories NAME.etcd of self-managed members.
func DirsInWorkingDir() []string {
	dirs, _ := filepath.Glob(string(enroll.DirOf("*.etcd"))) // the pattern is valid
	for i := range dirs {
		dirs[i] = filepath.Dir(dirs[i])
	}
	return dirs
}

// FindLocal returns the member that a client uses as root, or nil. given reports whether the client has a
// flag. An empty flag or variable counts: it comes from a script that meant to name a server.
// passedOver is the URL of a member that runs here but has to be asked for, or "".
func FindLocal(given func(flag string) bool) (found *enroll.Local, passedOver string) {
	if NamesServer(given) || NamesServer(hasVariable) {
		return nil, ""
	}
	dirs, named, _ := LocalDirs("", "", "") // a server's wrong setting does not stop a client
	return FindLocalIn(dirs, named)
}

// NamesServer reports whether one of the given flags names a server, or says how to log in there.
func NamesServer(given func(flag string) bool) bool {
	return slices.ContainsFunc(serverSettings, given)
}

// FindLocalIn is Find in these data directories, whatever the client's settings are. named is as for Dirs.
func FindLocalIn(dirs []string, named bool) (found *enroll.Local, passedOver string) {
	ctx, cancel := context.WithTimeout(context.Background(), localPatience)
	defer cancel()
	for _, dir := range dirs {
		m, _ := enroll.ReadLocal(dir)
		if m == nil {
			continue
		}
		taken := false
		for _, address := range defaultAddresses {
			var same bool
			if taken, same = probeLocal(ctx, m, "tcp", address); same {
				return &enroll.Local{Dir: m.Dir, Endpoint: "https://" + address}, ""
			} else if taken {
				break
			}
		}
		if !runsHere(ctx, m) {
			continue
		}
		// A member on another port has probably left the default one to a server that is down just now.
		if !taken && (named || strings.HasSuffix(m.Endpoint, ":2379")) {
			return m, ""
		}
		passedOver = m.Endpoint
	}
	return nil, passedOver
}

func hasVariable(flag string) bool {
	name := strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
	_, etcd := os.LookupEnv("ETCDCTL_" + name)
	_, own := os.LookupEnv("PANDO_" + name)
	return etcd || own && slices.Contains(config.ClientVariables, name)
}

// runsHere reports whether the member answers at its endpoint, and on this machine. A copy of another
// machine's directory has that machine's endpoint.
func runsHere(ctx context.Context, m *enroll.Local) (same bool) {
	if file, isFile := strings.CutPrefix(m.Endpoint, "unixs://"); isFile {
		_, same = probeLocal(ctx, m, "unix", file)
		return same
	}
	host, port, err := net.SplitHostPort(strings.TrimPrefix(m.Endpoint, "https://"))
	if err != nil {
		return false
	}
	ips, err := urls.Resolve(ctx, host)
	if err == nil && !slices.ContainsFunc(ips, isElsewhere) {
		_, same = probeLocal(ctx, m, "tcp", net.JoinHostPort(ips[0], port))
	}
	return same
}

func isElsewhere(ip string) bool {
	machine, _ := netaddr.Read()
	return !machine.Has(ip) && !net.ParseIP(ip).IsLoopback()
}

// probeLocal reports whether something listens at an address, and whether it is the member.
func probeLocal(ctx context.Context, m *enroll.Local, network, address string) (listens, same bool) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return false, false
	}
	defer conn.Close()
	own, missing := m.Dir.Certificate(ca.ServerPair)
	c, err := m.TLS()
	if missing != nil || err != nil {
		return true, false
	}
	c.ServerName = "localhost" // which every member's certificate names
	// If a wrong clock has spoilt the certificate, the command itself says so.
	c.Time = func() time.Time { return own.NotAfter }
	c.VerifyConnection = func(s tls.ConnectionState) error {
		if !bytes.Equal(s.PeerCertificates[0].RawSubjectPublicKeyInfo, own.RawSubjectPublicKeyInfo) {
			return errors.New("another member answers")
		}
		return nil
	}
	secure := tls.Client(conn, c)
	defer secure.Close()
	return true, secure.HandshakeContext(ctx) == nil
}
