package ports

import (
	"testing"

	"pando/config"
)

// TestConnectionsAskedFor: more than the open files allow are not granted.
func TestConnectionsAskedFor(t *testing.T) {
	all, err := config.CheckFDLimit()
	if err != nil {
		t.Fatal(err)
	}
	for asked, want := range map[int]int{0: all, 1: 1, all + 1: all} {
		cfg := &config.Config{Limits: config.Limits{Connections: asked}}
		if got, err := clientConnections(cfg, Member); got != want || err != nil {
			t.Errorf("%d asked for: %d and %v, want %d", asked, got, err, want)
		}
	}
}
