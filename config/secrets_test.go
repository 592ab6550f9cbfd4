package config

import (
	"strings"
	"testing"

	"go.uber.org/zap/zapcore"
)

// TestSecrets: no message of any kind holds a password, or the value of a variable that is not used.
func TestSecrets(t *testing.T) {
	const secret = "s3cret"
	for _, c := range []struct {
		args, environ []string
	}{
		{nil, []string{"ETCD_ROOT_PASSWORD=" + secret}},
		{nil, []string{"ETCDCTL_PASSWORD=" + secret, "PANDO_TOKEN=" + secret}},
		{nil, []string{"ETCD_AUTH_TOKEN=" + secret, "ETCD_EXPERIMENTAL_KEY=" + secret, "ETCD_ENV_PASSWORD=" + secret}},
		{nil, []string{"ETCD_HEARTBEAT_INTERVAL=" + secret}},
		{nil, []string{"ETCD_DEBUG=" + secret}},
		{nil, []string{"ETCD_PROXY=" + secret}},
		{nil, []string{"ETCD_DISCOVERY=http://u:" + secret + "@h:1/t"}},
		{nil, []string{"ETCD_DISCOVERY_PROXY=u:" + secret + "@h:1"}},
		{nil, []string{"ETCD_CORS=http://a:1,http://u:" + secret + "@h:1"}},
		{nil, []string{"ETCD_LISTEN_CLIENT_URLS=http://a:1,http://u:" + secret + "@h:1/x"}},
		{nil, []string{"ETCD_LISTEN_CLIENT_URLS=http://a:1,http://u:" + secret + "/@h:1"}},
		{nil, []string{"ETCD_ADVERTISE_CLIENT_URLS=http://u:" + secret + " x@h:port"}},
		{nil, []string{"ETCD_INITIAL_CLUSTER=a=http://u:" + secret + "@h:1/x"}},
		{[]string{"--listen-client-urls=http://a:1,http://u:" + secret + "@h:1/x"}, nil},
		{[]string{"--listen-client-urls=http://a:1,http://u:" + secret + "@h:port"}, nil},
		{[]string{"http://u:" + secret + "@h:1"}, nil},
	} {
		got, err := parse(c.args, c.environ)
		said := ""
		if err != nil {
			said = err.Error()
		} else {
			for _, n := range got.Notes {
				said += n.Text + "\n"
			}
		}
		if strings.Contains(said, secret) {
			t.Errorf("%q %q: %s", c.args, c.environ, said)
		}
		for _, pair := range c.environ {
			if name, _, _ := strings.Cut(pair, "="); !strings.HasPrefix(name, "ETCDCTL_") && !strings.Contains(said, name) {
				t.Errorf("%s is not named: %s", name, said)
			}
		}
	}
}

// TestServiceVariables: what Docker and Kubernetes tell of a service called etcd or pando is nobody's mistake.
func TestServiceVariables(t *testing.T) {
	c := must(t, strings.Fields(`ETCD_PORT=tcp://10.0.0.1:2379 ETCD_SERVICE_HOST=10.0.0.1 ETCD_SERVICE_PORT=2379 ETCD_SERVICE_PORT_CLIENT=2379
		ETCD_PORT_2379_TCP=tcp://10.0.0.1:2379 ETCD_PORT_2379_TCP_ADDR=10.0.0.1 ETCD_PORT_2379_TCP_PORT=2379 ETCD_PORT_2379_TCP_PROTO=tcp
		ETCD_CLIENT_SERVICE_HOST=10.0.0.2 ETCD_CLIENT_PORT=tcp://10.0.0.2:2379 ETCD_CLIENT_PORT_2379_TCP_ADDR=10.0.0.2
		PANDO_PORT_2379_TCP=tcp://10.0.0.1:2379 PANDO_NAME=/web/pando ETCD_NAME=/pando-2/etcd ETCD_ENV_ETCD_DATA_DIR=/data`), "--data-dir", "d")
	if len(c.Notes) != 2 || c.Notes[0].Level != zapcore.InfoLevel || c.Name != "default" {
		t.Errorf("%q with notes %+v", c.Name, c.Notes)
	}
	c = must(t, []string{"ETCD_PORT=2379"}, "--data-dir", "d")
	if !strings.Contains(warnings(c), "unrecognized environment variable ETCD_PORT") {
		t.Errorf("a port that somebody means for the server: %+v", c.Notes)
	}
}

// TestSuggestions: a word that resembles a setting is answered with it, in the spelling of its place.
func TestSuggestions(t *testing.T) {
	for word, want := range map[string]string{
		"--nmae=x": "--name", "--data_dir=x": "--data-dir", "--listen-client-url=x": "--listen-client-urls", "-hartbeat-interval=1": "--heartbeat-interval",
		"–name": "--name", "—data-dir=/x": "--data-dir", "--DATA-DIR=x": "--data-dir",
	} {
		_, err := parse([]string{word}, nil)
		if !strings.Contains(err.Error(), "did you mean "+want+"?") {
			t.Errorf("%s: %v", word, err)
		}
	}
	_, err := parse([]string{"--debug", "yes"}, nil)
	ended(t, err, 1, "'yes' is not a valid flag; a boolean flag takes its value after =, as in --debug=true")
	_, err = parse([]string{"--config-file", writeFile(t, "listen_client_urls: x\n")}, nil)
	ended(t, err, 1, `"listen_client_urls" is not a setting; did you mean listen-client-urls?`)
	if _, err = parse([]string{"--zzz"}, nil); strings.Contains(err.Error(), "did you mean") {
		t.Errorf("a guess: %v", err)
	}
}
