package enroll

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"pando/internal/member/membership"
	"pando/internal/network/netaddr"
	"pando/internal/network/peer"
	"pando/internal/security/ca"
	"pando/internal/wait"
	"pando/store"
)

func (id *Identity) hasForeignToken() bool {
	return id.token != nil && (id.issuer == nil || id.token.CA != ca.FingerprintOf(id.issuer))
}

// TokenURLs returns the members that the token of --join names, if it is for the member's own CA.
func (id *Identity) TokenURLs() []string {
	if id.token == nil || id.hasForeignToken() {
		return nil
	}
	return id.token.URLs()
}

// A damaged member is repaired at its listed peer URLs without a token. At other ones it could be a
// copy, so it needs a valid token there, as an empty directory does.

// Destination returns the peer URLs with which this machine would join, and the secret of its token.
// Both are nil without a token for the member's own cluster.
func (id *Identity) Destination() (peerURLs []string, secret []byte) {
	if id.TokenURLs() == nil {
		return nil, nil
	}
	machine, _ := netaddr.Read() // the flags may say enough
	return membership.ChooseURLs(id.start.Config, machine, membership.URLs{}, id.TokenURLs()).Peer, id.token.Secret[:]
}

// CheckDestination returns the peer URLs in their usual form, if a joiner would be admitted with them.
// The caller has seen a member's certificate, so guesses are not counted.
func (s *Service) CheckDestination(name string, peerURLs []string, secret []byte, from string) ([]string, error) {
	a := application{Name: name, PeerURLs: peerURLs}
	err := cmp.Or(s.checkToken(s.tokenWith(secret)), a.check(from))
	return a.PeerURLs, err
}

// inquiryTimeout bounds AskAboutToken.
const inquiryTimeout = 3 * time.Second

// AskAboutToken finds out whether the token of --join is a valid one of another cluster than that of
// the member's data. It returns the URL at which that cluster accepts it, or "". settled is false if
// nobody has answered. A token that the member's own cluster knows is sent nowhere.
func (id *Identity) AskAboutToken(ctx context.Context, v *store.View, cluster uint64, client peer.Client) (acceptedAt string, settled bool) {
	token := id.token
	if token == nil || tokenTable.index(v, token.ID()) != 0 {
		return "", true
	}
	j := newJoiner(token, id.start)
	for at := range peer.All(ctx, client.Limit(inquiryTimeout), token.URLs(), func(ctx context.Context, url string) (string, error) {
		if !id.hasForeignToken() {
			if r, err := client.Members(ctx, url); err != nil || r.Cluster == cluster {
				return "", err
			}
		}
		return j.inquire(ctx, url)
	}) {
		settled = true
		if at != "" {
			return at, true
		}
	}
	return "", settled
}

// inquire returns the URL if the member there accepts the token, and "" if it never will. It applies
// without a name, which every release refuses with 400, and only after it has accepted the token.
func (j *joiner) inquire(ctx context.Context, url string) (string, error) {
	_, err := j.ask(ctx, url, application{Secret: j.token.Secret[:]})
	if peer.StatusOf(err) == http.StatusBadRequest {
		return url, nil
	}
	if refusesToken(err) || errors.Is(err, ErrOtherCA) {
		return "", nil
	}
	return "", err
}

// CheckAdmission returns nil if a member accepts the token, and has a quorum. Like inquire, it changes nothing.
func (t *Token) CheckAdmission(ctx context.Context, s Setup) error {
	j, limit := newJoiner(t, s), wait.Stretch(inquiryTimeout, s.Config.Election)
	failures := peer.Each(t.URLs(), func(url string) error {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		_, err := j.ask(ctx, url, application{Secret: j.secret, NeedsQuorum: true})
		return err
	})
	if slices.ContainsFunc(failures, func(err error) bool { return peer.StatusOf(err) == http.StatusBadRequest }) {
		return nil
	}
	return fmt.Errorf("no other member at %s has a quorum and accepts the token: %w", strings.Join(t.Addresses, ", "), errors.Join(failures...))
}
