package enroll

import (
	"context"
	"errors"
	"net/http"
	"time"

	"pando/internal/cluster/peer"
	"pando/internal/cluster/start/ca"
	"pando/store"
)

// inquiryTimeout bounds AskAboutToken.
const inquiryTimeout = 3 * time.Second

// AskAboutToken finds out whether the token of --join is a valid one of another cluster than that of
// the member's data. It returns the URL at which that cluster accepts it, or "". settled is false if
// nobody has answered. A token that the member's own cluster knows is sent nowhere.
func (id *Identity) AskAboutToken(ctx context.Context, v *store.View, cluster uint64, client peer.Client) (acceptedAt string, settled bool) {
	token, err := ReadToken(id.start.Config.Enrollment.Join)
	if err != nil {
		return "", true
	}
	issuer, err := id.Dir.Certificate(ca.CAPair)
	if _, index := read[TokenRecord](v, tokenTable, token.ID()); index != 0 || err != nil {
		return "", true
	}
	j := newJoiner(token, client.Election, id.start.Logger)
	for at := range peer.All(ctx, client.Limit(inquiryTimeout), token.urls(), func(ctx context.Context, url string) (string, error) {
		if token.CA == ca.FingerprintOf(issuer) {
			if r, err := client.Members(ctx, url); err != nil || r.Cluster == cluster {
				return "", err
			}
		}
		return j.inquire(ctx, url)
	}) {
		if settled = true; at != "" {
			return at, true
		}
	}
	return "", settled
}

// inquire returns the URL if the member there accepts the token, and "" if it never will. It applies
// without a name, which every release refuses with 400, and only after it has accepted the token.
func (j *joiner) inquire(ctx context.Context, url string) (string, error) {
	_, err := j.ask(ctx, url, application{Secret: j.token.Secret[:]})
	if refusal, ok := errors.AsType[*peer.Refusal](err); ok && refusal.Status == http.StatusBadRequest {
		return url, nil
	}
	if refusesToken(err) || errors.Is(err, errOtherCA) {
		return "", nil
	}
	return "", err
}
