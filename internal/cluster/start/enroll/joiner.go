package enroll

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"time"

	"go.uber.org/zap"
	"golang.org/x/time/rate"

	"pando/config"
	"pando/internal/host"
	"pando/internal/member/membership"
	"pando/internal/network/endpoint"
	"pando/internal/network/netaddr"
	"pando/internal/network/peer"
	"pando/internal/security/access"
	"pando/internal/security/ca"
	"pando/internal/wait"
)

// Protocol is offered by ALPN, beside HTTP/1.1, by a machine that has no certificate yet.
const Protocol = "pando-join"

// application is what a joiner sends.
type application struct {
	Secret   []byte   `json:"secret"`
	Name     string   `json:"name"`
	PeerURLs []string `json:"peerURLs"`
	// NeedsQuorum makes an inquiry fail without a quorum. Releases before 1.16.0 ignore it.
	NeedsQuorum bool `json:"needsQuorum,omitempty"`
}

// welcome is the answer to an application that was accepted.
type welcome struct {
	wirePlace
	// Certificate and Key are the CA's, in PEM.
	Certificate []byte `json:"certificate"`
	Key         []byte `json:"key"`

	peerURLs []string // of the application
}

const (
	// joinPatience is how long a joiner waits for a cluster that cannot admit it yet.
	joinPatience   = 5 * time.Minute
	connectTimeout = 3 * time.Second
	answerTimeout  = time.Minute
	retryPause     = 500 * time.Millisecond // at least, and at most twice that
)

// ErrOtherCA says that a peer port has no certificate of the expected CA.
var ErrOtherCA = errors.New("the token is wrong for this cluster: the fingerprint of its CA is not the one in the token, " +
	"so the secret was not sent. Get a new token with `pando token`")

// joiner asks the members that a token names.
type joiner struct {
	token  *Token
	secret []byte // nil if the client shows a member's certificate
	client *http.Client
	log    *zap.Logger
}

func newJoiner(t *Token, s Setup) *joiner {
	limit := wait.Stretch(connectTimeout, s.Config.Election)
	j := &joiner{token: t, secret: t.Secret[:], log: s.Logger}
	j.client = &http.Client{
		Timeout:       answerTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext: host.Dialer(s.Network, &net.Dialer{Timeout: limit}), TLSHandshakeTimeout: limit,
			DisableKeepAlives: true,
			TLSClientConfig: &tls.Config{
				NextProtos:         []string{Protocol, "http/1.1"},
				InsecureSkipVerify: true, // the token says whom to trust, not the system
				VerifyConnection:   j.verify,
			},
		},
	}
	return j
}

// verify ends the handshake, and so comes before the secret, unless the other side is a member of
// the token's cluster.
func (j *joiner) verify(state tls.ConnectionState) error {
	chain := state.PeerCertificates
	i := slices.IndexFunc(chain, func(c *x509.Certificate) bool { return ca.FingerprintOf(c) == j.token.CA })
	if i < 0 {
		return ErrOtherCA
	}
	roots := x509.NewCertPool()
	roots.AddCert(chain[i])
	if _, err := chain[0].Verify(x509.VerifyOptions{Roots: roots}); err != nil {
		if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
			return fmt.Errorf("%w: compare the clocks of both machines", err)
		}
		return err
	}
	if !ca.Member.Marks(chain[0]) {
		return errors.New("its certificate is not a member's")
	}
	return nil
}

// join asks until it is admitted or refused, or its patience ends.
func (j *joiner) join(ctx context.Context, cfg *config.Config) (*welcome, error) {
	j.log.Info("asking to join", zap.Strings("members", j.token.Addresses), zap.String("token-id", j.token.ID()))
	seldom := rate.Sometimes{Interval: 10 * time.Second}
	for end := time.Now().Add(joinPatience); ; {
		w, final, err := j.askEach(ctx, cfg)
		if final {
			return w, err
		}
		if time.Now().After(end) {
			return nil, fmt.Errorf("no member has admitted this one within %s: %w", joinPatience, err)
		}
		seldom.Do(func() {
			j.log.Warn("cannot join yet, will retry. If those members have moved or are gone, get a new token at one that runs", zap.Error(err))
		})
		if !wait.Sleep(ctx, retryPause+rand.N(retryPause)) {
			return nil, ctx.Err()
		}
	}
}

// askEach tries each address once. Another cluster at one of them is final only if no member of the
// right one answers: an address may have been given to another machine.
func (j *joiner) askEach(ctx context.Context, cfg *config.Config) (w *welcome, final bool, failures error) {
	machine, unlisted := netaddr.Read()
	own := membership.ChooseURLs(cfg, machine, membership.URLs{}, j.token.URLs()).Peer
	if own == nil {
		return nil, false, errors.Join(errors.New("this machine has no address yet"), unlisted)
	}
	others := slices.DeleteFunc(j.token.URLs(), func(url string) bool { return slices.Contains(own, url) })
	if len(others) == 0 {
		return nil, true, fmt.Errorf("the token names only this machine, %s: get a new token with `pando token` on another member", own[0])
	}
	answered := false
	for _, url := range others {
		w, err := j.ask(ctx, url, application{Secret: j.secret, Name: cfg.Name, PeerURLs: own})
		status := peer.StatusOf(err)
		if err == nil || status/100 == 4 && status != http.StatusTooManyRequests {
			return w, true, err
		}
		answered = answered || status != 0
		failures = errors.Join(failures, fmt.Errorf("%s: %w", url, err))
	}
	return nil, !answered && errors.Is(failures, ErrOtherCA), failures
}

func (j *joiner) ask(ctx context.Context, url string, asks application) (*welcome, error) {
	w := welcome{peerURLs: asks.PeerURLs}
	if err := call(ctx, j.client, http.MethodPost, url+access.JoinPath, asks, &w); err != nil {
		return nil, err
	}
	j.log.Info("admitted to the cluster", zap.String("by", url), zap.String("id", fmt.Sprintf("%x", w.MemberID)))
	return &w, nil
}

// refusesToken reports whether an error of join says that the token is wrong, expired or revoked.
func refusesToken(err error) bool { return peer.StatusOf(err) == http.StatusForbidden }

// call sends a request in JSON and reads the answer. One that is not 200 is a *peer.Refusal.
func call(ctx context.Context, client *http.Client, method, url string, request, answer any) error {
	var body []byte
	if request != nil {
		body, _ = json.Marshal(request) // requests hold only strings and numbers
	}
	got, err := endpoint.Call(ctx, client, method, url, body)
	if err != nil {
		return cmp.Or(errors.Unwrap(err), err) // without the method and the URL
	}
	if got.Code == http.StatusOK {
		return json.Unmarshal(got.Body, answer)
	}
	refusal := &peer.Refusal{Status: got.Code, Message: got.Status}
	_ = json.Unmarshal(got.Body, refusal) // without a message the status has to do
	return refusal
}
