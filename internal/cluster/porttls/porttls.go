// Package porttls says which certificates a member's settings give to its client port and its peer
// port. A start and `pando migrate check` both load the certificates here, so they judge them alike.
package porttls

import (
	"net"
	"os"
	"path/filepath"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/cluster/start/enroll"
	"pando/internal/host/datadir"
	"pando/internal/network/tlsconfig"
	"pando/internal/security/ca"
)

// Options returns what the settings say about both ports.
func Options(cfg *config.Config, log *zap.Logger) (client, peer tlsconfig.Options) {
	client = optionsOf(cfg, "client", cfg.ClientTLS, cfg.ListenClient)
	peer = optionsOf(cfg, "peer", cfg.PeerTLS, cfg.ListenPeer)
	client.Logger, peer.Logger = log, log
	if cfg.SelfManaged() {
		useOwnCertificates(&client, &peer, enroll.DirOf(cfg.DataDir))
	}
	return client, peer
}

// Load loads the certificates of both ports. It returns those of the peer port even if the client
// port fails.
func Load(client, peer tlsconfig.Options) (clients, peers *tlsconfig.Source, err error) {
	if peers, err = tlsconfig.Load(peer); err == nil {
		clients, err = tlsconfig.Load(client)
	}
	return clients, peers, err
}

// Try loads the certificates as a start does, but creates no self-signed certificate.
func Try(cfg config.Config, log *zap.Logger) (peers *tlsconfig.Source, err error) {
	cfg.ClientTLS.MadeUp, cfg.PeerTLS.MadeUp = 0, 0
	_, peers, err = Load(Options(&cfg, log))
	return peers, err
}

func optionsOf(cfg *config.Config, port string, t config.TLS, listen []config.Listen) tlsconfig.Options {
	o := tlsconfig.Options{
		Port: port, CertFile: t.CertFile, KeyFile: t.KeyFile, TrustedCAFile: t.TrustedCAFile, CAFile: t.CAFile,
		ClientCertAuth: t.DemandsCertificates(), ClientCertFile: t.ClientCertFile, ClientKeyFile: t.ClientKeyFile,
		CRLFile: t.CRLFile, AllowedCNs: t.AllowedCNs, AllowedHostnames: t.AllowedHostnames,
		MinVersion: t.MinVersion, MaxVersion: t.MaxVersion, CipherSuites: t.CipherSuites, Hosts: t.Hosts,
	}
	if t.MadeUp > 0 {
		o.MadeUp = &tlsconfig.MadeUp{Dir: SelfSignedDir(cfg, port), Hosts: Names(t, listen), Years: t.MadeUp}
	}
	return o
}

// useOwnCertificates points the ports of a self-managed member to its files.
func useOwnCertificates(client, peer *tlsconfig.Options, dir ca.Dir) {
	client.CertFile, client.KeyFile = dir.CertFile(ca.ServerPair), dir.KeyFile(ca.ServerPair)
	peer.CertFile, peer.KeyFile = dir.CertFile(ca.MemberPair), dir.KeyFile(ca.MemberPair)
	client.TrustedCAFile, peer.TrustedCAFile = dir.CertFile(ca.CAPair), dir.CertFile(ca.CAPair)
	peer.Accept, peer.Anonymous = enroll.AcceptPeer, enroll.Protocol
	client.Hint = "a client needs the CA's certificate and one of its own, and its clock has to be right: " +
		"`pando env` names root's, and `pando cert` makes others"
	peer.Hint = "only members with this cluster's CA belong on this port. Compare the clocks of both machines first: " +
		"a wrong one makes certificates invalid. If they agree and this goes on, there are two clusters: one machine " +
		"has lost its data and begun a new cluster with --init, or was left out of a restore. Find out which has your keys; " +
		"stop the other, and run `pando rejoin` there"
}

// SelfSignedDir is where a port keeps its self-signed certificate.
func SelfSignedDir(cfg *config.Config, port string) string {
	return filepath.Join(cfg.DataDir, datadir.SelfSigned, port)
}

// Names are the names under which a port can be reached, as far as the flags tell.
func Names(t config.TLS, listen []config.Listen) []string {
	names := append([]string{"localhost", "127.0.0.1", "::1"}, t.Hosts...)
	for _, l := range listen {
		if host, _, err := net.SplitHostPort(l.Address); err == nil {
			names = append(names, host)
		}
	}
	if name, err := os.Hostname(); err == nil {
		names = append(names, name)
	}
	return names
}
