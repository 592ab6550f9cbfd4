package enroll

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"pando/internal/network/endpoint"
	"pando/internal/network/peer"
	"pando/internal/network/tlsconfig"
)

// Issuer sends the requests of `pando cert` and `pando token` to a cluster. An error that is a
// *peer.Refusal with a status below 500 means that nothing has changed.
type Issuer struct {
	call func(ctx context.Context, method, path string, request, answer any) error
}

// Issuer asks the member on this machine, as root.
func (l *Local) Issuer() Issuer { return Issuer{l.call} }

// IssuerAt asks the first of some endpoints that takes the request.
func IssuerAt(endpoints []string, config *tls.Config) Issuer {
	return Issuer{remote{endpoints, config}.call}
}

// NewToken makes a token.
func (i Issuer) NewToken(ctx context.Context, ttl time.Duration) (t NewToken, err error) {
	err = i.call(ctx, http.MethodPost, tokensRoute, TokenRequest{Seconds(ttl)}, &t)
	return t, err
}

// Tokens lists the valid tokens.
func (i Issuer) Tokens(ctx context.Context) ([]TokenRecord, error) {
	var list tokenList
	err := i.call(ctx, http.MethodGet, tokensRoute, nil, &list)
	return list.Tokens, err
}

// RevokeToken ends the token with that ID.
func (i Issuer) RevokeToken(ctx context.Context, id string) error {
	return i.call(ctx, http.MethodDelete, tokensRoute+"/"+url.PathEscape(id), nil, new(TokenRecord))
}

// Issue gets a certificate for a name.
func (i Issuer) Issue(ctx context.Context, name string, r CertificateRequest) (made Certificate, err error) {
	err = i.call(ctx, http.MethodPut, holderPath(name), r, &made)
	return made, err
}

// Holders lists the names that have certificates.
func (i Issuer) Holders(ctx context.Context) ([]Holder, error) {
	var list holderList
	err := i.call(ctx, http.MethodGet, certificatesRoute, nil, &list)
	return list.Holders, err
}

// Revoke ends all certificates of a name.
func (i Issuer) Revoke(ctx context.Context, name string) (r Revocation, err error) {
	err = i.call(ctx, http.MethodDelete, holderPath(name), nil, &r)
	return r, err
}

// RevokeOlder ends all certificates of a name but the newest.
func (i Issuer) RevokeOlder(ctx context.Context, name string) (h Holder, err error) {
	err = i.call(ctx, http.MethodPost, holderPath(name)+olderSuffix, nil, &h)
	return h, err
}

func holderPath(name string) string { return certificatesRoute + "/" + url.PathEscape(name) }

// remote is a cluster on other machines.
type remote struct {
	endpoints []string
	tls       *tls.Config
}

// call sends a change to one member at most, because a second revocation would report a missing name.
func (r remote) call(ctx context.Context, method, path string, request, answer any) error {
	transport := endpoint.NewTransport(endpoint.Options{TLS: r.tls, Timeout: connectTimeout})
	defer transport.CloseIdleConnections()
	client := &http.Client{Transport: transport, CheckRedirect: endpoint.KeepLogin, Timeout: answerTimeout}
	failures := "no endpoint could serve the request:"
	for _, base := range r.endpoints {
		var sent atomic.Bool
		traced := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteHeaders: func() { sent.Store(true) }})
		err := call(traced, client, method, strings.TrimRight(base, "/")+path, request, answer)
		if refusal, answered := errors.AsType[*peer.Refusal](err); answered {
			return explainMissingRoute(refusal)
		}
		switch {
		case tlsconfig.IsAlert(err): // with TLS 1.3, a client learns of it only after it has written its request
			err = errors.New("the member refuses the certificate in --cert-file, or the lack of one, and its log says why")
		case err == nil, sent.Load() && method != http.MethodGet:
			return err
		}
		failures += fmt.Sprintf("\n  %s: %v", base, err)
	}
	return &peer.Refusal{Message: failures}
}

func explainMissingRoute(refusal *peer.Refusal) error {
	if refusal.Message != "404 Not Found" { // a missing name has its own message
		return refusal
	}
	return refuse(refusal.Status, "this server issues no certificates or tokens: only a Pando cluster that began with --init does")
}
