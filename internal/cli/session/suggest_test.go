package session

import (
	"testing"

	"pando/internal/cli/console"
)

func TestConnectionFlags(t *testing.T) {
	for _, c := range []struct {
		given     globals
		variables map[string]string
		want      string
	}{
		{globals{}, map[string]string{"ETCDCTL_ENDPOINTS": "a:1", "ETCDCTL_USERNAME": "ann:secret"}, ""},
		{globals{peers: "b:1"}, map[string]string{"ETCDCTL_ENDPOINT": "a:1"}, "--endpoints b:1"},
		{globals{endpoints: "https://ann:se@cret@a:1, ann:secret@b:1"}, nil, "--endpoints https://a:1,b:1 --username ann"},
		{globals{endpoint: "[::1]:1", caFile: "my ca", certFile: "c", keyFile: "k"}, nil,
			"--endpoints '[::1]:1' --ca-file 'my ca' --cert-file c --key-file k"},
		{globals{discoverySRV: "example.com", insecureDiscovery: true, username: "a\nn", passwordFile: "p"}, nil,
			`--discovery-srv example.com --username $'a\nn' --password-file p --insecure-discovery`},
	} {
		for _, name := range []string{"ENDPOINTS", "ENDPOINT", "USERNAME"} {
			t.Setenv("PANDO_"+name, "")
			t.Setenv("ETCDCTL_"+name, c.variables["ETCDCTL_"+name])
		}
		s := Session{Console: &console.Console{}, globals: c.given}
		if got := console.CommandLine(s.ConnectionFlags()); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
