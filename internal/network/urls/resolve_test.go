package urls

import (
	"context"
	"errors"
	"net"
	"slices"
	"testing"
)

// TestLocalhost is this machine even where neither a hosts file nor a name server knows it. No other name is guessed.
func TestLocalhost(t *testing.T) {
	nobody := func(ctx context.Context, _ string) ([]net.IPAddr, error) {
		if _, ends := ctx.Deadline(); !ends {
			t.Error("a name server that is silent is waited for")
		}
		return nil, errors.New("no such host")
	}
	for _, host := range []string{"localhost", "LocalHost", "localhost."} {
		if got, err := resolve(t.Context(), host, nobody); err != nil || !slices.Equal(got, []string{"127.0.0.1"}) {
			t.Errorf("%s: %q, %v", host, got, err)
		}
	}
	if got, err := resolve(t.Context(), "localhost.example", func(context.Context, string) ([]net.IPAddr, error) { return nil, errors.New("no such host") }); err == nil {
		t.Errorf("localhost.example: %q", got)
	}
}

// TestResolve: addresses stand for themselves, and those of IPv4 come first.
func TestResolve(t *testing.T) {
	for _, host := range []string{"127.0.0.1", "::1", "localhost"} {
		if got, err := Resolve(t.Context(), host); err != nil || host != "localhost" && got[0] != host {
			t.Errorf("%s: %q, %v", host, got, err)
		}
	}
	both := func(context.Context, string) ([]net.IPAddr, error) {
		return []net.IPAddr{{IP: net.ParseIP("fd00::1")}, {IP: net.ParseIP("10.0.0.2")}, {IP: net.ParseIP("10.0.0.1")}}, nil
	}
	if got, err := resolve(t.Context(), "both.example", both); err != nil || !slices.Equal(got, []string{"10.0.0.2", "10.0.0.1", "fd00::1"}) {
		t.Errorf("%q, %v", got, err)
	}
}
