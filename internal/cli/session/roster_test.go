package session

import (
	"context"
	"slices"
	"testing"

	"pando/client"
	"pando/internal/network/endpoint/identity"
)

func TestReachSendsNoPasswordWithoutTLS(t *testing.T) {
	const plain, secure = "http://b.invalid", "https://b.invalid"
	for name, c := range map[string]struct {
		user              string
		given, advertised []string
		want              string // "" for a refusal
	}{
		"only a plain URL":          {"ann", []string{"https://a.invalid"}, []string{plain}, ""},
		"both URLs":                 {"ann", []string{"https://a.invalid"}, []string{plain, secure}, secure},
		"the user names the URL":    {"ann", []string{"https://a.invalid", plain}, []string{plain}, plain},
		"the user does not use TLS": {"ann", []string{"http://a.invalid"}, []string{plain}, plain},
		"no password":               {"", []string{"https://a.invalid"}, []string{plain}, plain},
	} {
		r := Roster{cfg: client.Config{Endpoints: c.given[:1], Username: c.user}, given: c.given}
		r.ask = func(_ context.Context, endpoint string) (identity.Server, error) {
			if endpoint == c.given[0] {
				return identity.Server{Member: "a"}, nil
			}
			if endpoint != c.want { // the question can carry the password too
				t.Errorf("%s: %s is asked", name, endpoint)
			}
			return identity.Server{Member: "b"}, nil
		}
		reached, err := r.Reach(t.Context(), client.Member{ID: "b", ClientURLs: c.advertised})
		if err != nil && c.want != "" {
			t.Errorf("%s: %v", name, err)
		}
		if err == nil && !slices.Equal(reached.Endpoints(), []string{c.want}) {
			t.Errorf("%s: got a client of %v, want %q", name, reached.Endpoints(), c.want)
		}
	}
}
