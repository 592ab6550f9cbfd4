//go:build long

package service

import (
	"os/exec"
	"slices"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

// imageVariables make the binary behave as in the container image.
var imageVariables = []string{
	"PANDO_DEFAULT_DATA_DIR=/data",
	"PANDO_DEFAULT_LISTEN_CLIENT_URLS=http://0.0.0.0:2379",
	"PANDO_DEFAULT_ADVERTISE_CLIENT_URLS=http://localhost:2379",
}

func TestOnlyEtcdsSidecarListensOnLocalhost(t *testing.T) {
	const pod = "KUBERNETES_SERVICE_HOST=127.0.0.1"
	for name, c := range map[string]struct {
		argv, env []string
		open      bool
	}{
		"etcd as the command":        {[]string{"/usr/local/bin/etcd"}, []string{pod}, false},
		"etcd as the first argument": {[]string{"/pando", "etcd"}, []string{pod}, false},
		"a Deployment of Pando":      {[]string{"/pando"}, []string{pod}, true},
		"outside Kubernetes":         {[]string{"etcd"}, nil, true},
		"with an advertised URL":     {[]string{"etcd"}, []string{pod, "ETCD_ADVERTISE_CLIENT_URLS=http://127.0.0.2:2379"}, true},
		"with a listen URL":          {[]string{"etcd", "--listen-client-urls=http://0.0.0.0:2379"}, []string{pod}, true},
	} {
		t.Run(name, func(t *testing.T) {
			env := slices.Concat(imageVariables, c.env, []string{"ETCD_DATA_DIR=" + t.TempDir()})
			server.LaunchCommand(t, name, &exec.Cmd{Path: server.Build(t), Args: c.argv, Env: env})
			server.AwaitAnswer(t, "http://127.0.0.1:2379/health", 200, "true")
			must.Output(t, &exec.Cmd{Path: server.Build(t), Args: []string{"pando", "health"}, Env: env})
			if _, err := server.FetchOK(server.HTTPClient(nil), "GET", "http://127.0.0.2:2379/v2/keys/", ""); (err == nil) != c.open {
				t.Errorf("at another address: %v; want open: %t", err, c.open)
			}
		})
	}
}
