package enroll

import (
	"net/http"
	"strings"

	"pando/internal/network/peer"

	"google.golang.org/grpc/status"
)

// The routes of the client port. Package access says who may use them.
const (
	tokensRoute       = "/v2/tokens"
	certificatesRoute = "/v2/certificates"
	// olderSuffix follows a holder's name. It is no parameter of DELETE, which an earlier release would ignore.
	olderSuffix = "/revoke-older"
)

type tokenList struct {
	Tokens []TokenRecord `json:"tokens"`
}

type holderList struct {
	Holders []Holder `json:"certificates"`
}

// Answer carries out a request that the guard has admitted, and returns the answer as a value for
// JSON. A *peer.Refusal is the client's fault.
//
//	GET    /v2/tokens             the valid tokens
//	POST   /v2/tokens             a TokenRequest
//	DELETE /v2/tokens/ID
//	GET    /v2/certificates       the holders
//	PUT    /v2/certificates/NAME  a CertificateRequest
//	DELETE /v2/certificates/NAME
//	POST   /v2/certificates/NAME/revoke-older
func (s *Service) Answer(r *http.Request) (any, error) {
	answer, err := s.route(r)
	return answer, asRefusal(err)
}

// asRefusal turns an error of the v3 API into one for a client of HTTP.
func asRefusal(err error) error {
	if refused, fromV3 := status.FromError(err); fromV3 && err != nil {
		return refuse(http.StatusServiceUnavailable, "%s", refused.Message())
	}
	return err
}

func (s *Service) route(r *http.Request) (any, error) {
	ctx := r.Context()
	rest, isTokens := strings.CutPrefix(r.URL.Path, tokensRoute)
	name := strings.Trim(strings.TrimPrefix(rest, certificatesRoute), "/")
	switch {
	case r.Method == http.MethodGet && name == "":
		v, err := s.current(ctx)
		if isTokens {
			return tokenList{validTokens(v)}, err
		}
		all, rules := s.Holders(v), s.o.Policy.Rules()
		for i, h := range all {
			all[i] = withRights(h, rules)
		}
		return holderList{all}, err
	case r.Method == http.MethodPost && name == "" && isTokens:
		var asked TokenRequest
		if err := peer.ReadRequest(r, &asked); err != nil {
			return nil, err
		}
		return s.newToken(ctx, callerOf(r), asked)
	case r.Method == http.MethodPost && strings.HasSuffix(name, olderSuffix) && !isTokens:
		return s.revokeOlder(ctx, strings.TrimSuffix(name, olderSuffix))
	case r.Method == http.MethodPut && name != "" && !isTokens:
		var asked CertificateRequest
		if err := peer.ReadRequest(r, &asked); err != nil {
			return nil, err
		}
		return s.issue(ctx, callerOf(r), name, asked)
	case r.Method == http.MethodDelete && name != "" && isTokens:
		return s.revokeToken(ctx, name)
	case r.Method == http.MethodDelete && name != "":
		return s.revokeHolder(ctx, name)
	}
	return nil, refuse(http.StatusMethodNotAllowed, "Method Not Allowed")
}
