package identity

import (
	"context"
	"errors"
	"strings"
	"testing"
)

func TestSpares(t *testing.T) {
	for _, c := range []struct{ from, advertised, want string }{
		{"http://a:1", "http://a:1 http://b:1/ http://b:1 unix://c:1", "http://b:1"},
		{"http://balancer:1", "http://a:1 https://b:1", "http://a:1 https://b:1"},
		{"https://a:1", "http://b:1 https://c:1", "https://c:1"},
		{"http://a:1", "http://a:1 http://LOCALHOST.:1 http://x.localhost:2 http://127.0.1.1:1", ""},
		{"http://a:1", "http://[::1]:1 http://0.0.0.0:2 http://[::]:3 http://:4 http://[::ffff:127.0.0.1]:5", ""},
		{"http://127.0.0.1:9", "http://127.0.0.1:1 http://127.0.0.1:2", ""},
		{"http://127.0.0.2:1", "http://localhost:1 http://localhost:2", ""},
		{"http://ann:secret@127.0.0.1:1", "http://localhost:1 http://localhost:2", "http://localhost:2"},
	} {
		var got []string
		list := List{From: c.from, Cluster: "c", Members: 3, URLs: strings.Fields(c.advertised)}
		for _, s := range list.Spares(t.Context(), []string{c.from}, nil) {
			got = append(got, s.URL)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

// Containers on two machines have the same address and the same IDs.
func TestASingleServerIsKnownByItsStart(t *testing.T) {
	const named, advertised = "http://a:1", "http://container:1"
	servers := map[string]Server{named: {"c", "m", "early"}, advertised: {"c", "m", "early"}}
	ask := func(_ context.Context, url string) (Server, error) { return servers[url], nil }
	spare := List{named, "c", 1, []string{advertised}}.Spares(t.Context(), nil, ask)[0]
	if err := spare.Admit(t.Context()); err != nil {
		t.Fatal(err)
	}
	spare.Failed()
	servers[advertised] = Server{"c", "m", "late"}
	if err := spare.Admit(t.Context()); !errors.Is(err, ErrOther) {
		t.Errorf("a twin: %v", err)
	}
	delete(servers, advertised)
	if spare.Admit(t.Context()) == nil {
		t.Error("a server that does not say who it is was admitted")
	}
}
