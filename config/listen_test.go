package config

import "testing"

func TestHTTPElsewhere(t *testing.T) {
	for _, c := range []struct {
		rpc, http string
		want      bool
	}{
		{"http://10.0.0.1:2379", "http://10.0.0.1:2479", false},
		{"http://10.0.0.1:2379,http://localhost:2379", "http://0.0.0.0:2479", false},
		{"unix://rpc.sock", "http://127.0.0.1:2479", false},
		{"http://10.0.0.1:2379", "http://127.0.0.1:2479", true},
		{"http://0.0.0.0:2379", "http://10.0.0.1:2479", true},
		{"http://10.0.0.1:2379", "https://10.0.0.1:2479", true},
		{"http://10.0.0.1:2379", "unix://http.sock", true},
	} {
		cfg := Config{ListenClient: []Listen{{URL: c.http}}}
		for _, rpc := range listens(urlSet{SplitList(c.rpc), true}) {
			rpc.OnlyRPC = true
			cfg.ListenClient = append(cfg.ListenClient, rpc)
		}
		if got := cfg.HTTPElsewhere(); got != c.want {
			t.Errorf("gRPC at %s and HTTP at %s: %t", c.rpc, c.http, got)
		}
	}
}
