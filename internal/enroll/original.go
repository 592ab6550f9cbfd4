package enroll

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"pando/internal/ca"
)

// handshakeTimeout is how long a busy member may take to show its certificate.
const handshakeTimeout = 15 * time.Second

// peerURLs are those of this start, as the state has them.
func (id *Identity) peerURLs() string { return strings.Join(id.start.Config.AdvertisePeer, ",") }

// refuseCopy keeps a copy of a member's directory, as on a cloned machine, from starting beside the
// original. It would take the member's address, and the two would vote and acknowledge writes as one.
// No port is bound yet, so whoever has this member's key at its last address is another process.
func (id *Identity) refuseCopy(ctx context.Context) error {
	cfg, last := id.start.Config, id.state.PeerURLs
	if last == "" || last == id.peerURLs() || cfg.ForceNewCluster {
		return nil
	}
	if _, missing := os.Stat(id.restoredMark()); missing == nil { // another cluster, with the old files
		return nil
	}
	own, err := id.Dir.Certificate(ca.MemberPair)
	if err != nil {
		return nil // nothing to compare with
	}
	for url := range strings.SplitSeq(last, ",") {
		if bytes.Equal(keyAt(ctx, strings.TrimPrefix(url, "https://")), own.RawSubjectPublicKeyInfo) {
			return fmt.Errorf("%s has the data of a member that is running at %s. To move that member, stop it first. "+
				"To add a member, start it with --join TOKEN on an empty directory", cfg.DataDir, url)
		}
	}
	return nil
}

// keyAt returns the public key of the peer port at an address, or nil if none answers.
func keyAt(ctx context.Context, address string) []byte {
	conn, err := (&net.Dialer{Timeout: connectTimeout}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil
	}
	secure := tls.Client(conn, &tls.Config{
		NextProtos:         []string{Protocol, "http/1.1"},
		InsecureSkipVerify: true, // nothing is sent, and the handshake proves who has the key
	})
	defer secure.Close()
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	if secure.HandshakeContext(ctx) != nil {
		return nil
	}
	return secure.ConnectionState().PeerCertificates[0].RawSubjectPublicKeyInfo
}
