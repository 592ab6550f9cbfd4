package identity

import (
	"context"
	"testing"
)

// All members advertise 0.0.0.0, which leads to the member on the caller's machine.
func TestLocateAcceptsOnlyTheMemberItself(t *testing.T) {
	servers := map[string]Server{
		"0.0.0.0": {Cluster: "c", Member: "1"}, "first": {Cluster: "c", Member: "1"}, "second": {Cluster: "c", Member: "2"},
		"nameless": {Cluster: "c"}, "foreign": {Cluster: "other", Member: "2"},
	}
	ask := Ask(func(_ context.Context, url string) (Server, error) { return servers[url], nil })
	given := []string{"first", "nameless", "foreign", "second"}
	for member, want := range map[string]string{"1": "0.0.0.0", "2": "second", "3": ""} {
		got, err := ask.Locate(t.Context(), []string{"0.0.0.0"}, given, Server{Cluster: "c", Member: member})
		if got != want || (err != nil) != (want == "") {
			t.Errorf("member %s: %q, %v", member, got, err)
		}
	}
}
