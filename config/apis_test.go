package config

import (
	"strings"
	"testing"
)

func TestEnableV2(t *testing.T) {
	for value, want := range map[string]APIs{"": {}, "true": {V2On: true}, "false": {V2Off: true}} {
		for source, c := range map[string]*Config{
			"flag":     must(t, nil, "--enable-v2="+value),
			"variable": must(t, []string{"ETCD_ENABLE_V2=" + value}),
			"file":     must(t, nil, "--config-file", writeFile(t, "enable-v2: "+value)),
		} {
			if c.APIs != want {
				t.Errorf("%s %q: got %+v, want %+v", source, value, c.APIs, want)
			}
		}
	}
}

func TestWrongValuesAreRefused(t *testing.T) {
	for _, variable := range []string{
		"ETCD_ENABLE_V2=yes", "ETCD_ENABLE_GRPC_GATEWAY=off", "ETCD_PEER_SKIP_CLIENT_SAN_VERIFICATION=perhaps",
		"ETCD_CORRUPT_CHECK_TIME=soon", "ETCD_DISTRIBUTED_TRACING_SAMPLING_RATE=half",
	} {
		name, _, _ := strings.Cut(variable, "=")
		if _, err := parse(nil, []string{variable}); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: got %v, want a refusal that names the variable", variable, err)
		}
	}
}
