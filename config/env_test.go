package config

import (
	"strings"
	"testing"
)

// TestEnvironment is the table of docs/dev/spec/server.md, section 1, with PANDO_ before ETCD_.
func TestEnvironment(t *testing.T) {
	for _, c := range []struct {
		name    string
		environ []string
		args    []string
		want    string // --name
		note    string
	}{
		{"etcd's variable", []string{"ETCD_NAME=e"}, nil, "e", "recognized and used environment variable ETCD_NAME=e (PANDO_NAME would be used before it)"},
		{"own variable", []string{"PANDO_NAME=p"}, nil, "p", "recognized and used environment variable PANDO_NAME=p"},
		{"both", []string{"ETCD_NAME=e", "PANDO_NAME=p"}, nil, "p", "recognized environment variable ETCD_NAME, but unused: shadowed by PANDO_NAME"},
		{"flag first", []string{"ETCD_NAME=e"}, []string{"--name", "f"}, "f", "recognized environment variable ETCD_NAME, but unused: shadowed by corresponding flag"},
		{"flag with the default value", []string{"ETCD_NAME=e"}, []string{"--name=default"}, "default", "shadowed by corresponding flag"},
		{"empty is unset", []string{"ETCD_NAME="}, nil, "default", "environment variables that are empty count as not set: ETCD_NAME"},
		{"empty ones together", []string{"ETCD_CORS=", `ETCD_LOGGER=""`, "ETCD_WAL_DIR= "}, nil, "default", "not set: ETCD_CORS, ETCD_LOGGER, ETCD_WAL_DIR"},
		{"unknown", []string{"ETCD_NAMES=e"}, nil, "default", "unrecognized environment variable ETCD_NAMES; did you mean ETCD_NAME?"},
		{"unknown of ours", []string{"PANDO_X=1=2"}, nil, "default", "unrecognized environment variable PANDO_X\n"},
		{"a URL's password", []string{"ETCD_DISCOVERY=http://u:secret@h/t"}, nil, "default", "used environment variable ETCD_DISCOVERY=http://u:xxxxx@h/t"},
		{"ignored flag", []string{"ETCD_PRE_VOTE=true"}, nil, "default", "ETCD_PRE_VOTE has no meaning"},
		{"image's version", []string{"ETCD_VERSION=v2.3.8"}, nil, "default", "ETCD_VERSION has no meaning"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := must(t, c.environ, c.args...)
			if got.Name != c.want {
				t.Errorf("name %q, want %q", got.Name, c.want)
			}
			var all []string
			for _, n := range got.Notes {
				all = append(all, n.Text)
			}
			if notes := strings.Join(all, "\n"); !strings.Contains(notes, c.note) {
				t.Errorf("%q is missing in the notes:\n%s", c.note, notes)
			}
		})
	}
}

// TestEnvironmentOfOthers: the variables of clients are not the server's to look at.
func TestEnvironmentOfOthers(t *testing.T) {
	c := must(t, []string{"ETCDCTL_ENDPOINT=x", "HOME=/", "PANDO_ENDPOINTS=http://a:1", "PANDO_ENDPOINT=a", "PANDO_USERNAME=root:s",
		"PANDO_PASSWORD_FILE=/run/secrets/pw"}, "--data-dir", "d")
	if len(c.Notes) != 1 { // where the data is
		t.Errorf("notes: %+v", c.Notes)
	}
}

// TestEnvironmentRefused: a bad variable is exit code 1 where a bad flag is 2, and whoever does not know of the variable
// sees it named.
func TestEnvironmentRefused(t *testing.T) {
	for _, c := range []struct{ environ, says string }{
		{"ETCD_HEARTBEAT_INTERVAL=abc", "invalid value for ETCD_HEARTBEAT_INTERVAL: must be a time such as 250ms"},
		{"PANDO_STRICT_RECONFIG_CHECK=maybe", "invalid value for PANDO_STRICT_RECONFIG_CHECK: must be true or false"},
		{"ETCD_PEERS=x", "ETCD_PEERS"},
		{"ETCD_LISTEN_CLIENT_URLS=http://localhost:2380", "recognized and used environment variable ETCD_LISTEN_CLIENT_URLS=http://localhost:2380"},
	} {
		t.Run(c.environ, func(t *testing.T) {
			_, err := parse(nil, []string{c.environ})
			ended(t, err, 1, c.says)
		})
	}
}
