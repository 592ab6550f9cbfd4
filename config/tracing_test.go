package config

import "testing"

func TestTracing(t *testing.T) {
	const address, rate = "--distributed-tracing-address=", "--distributed-tracing-sampling-rate="
	for _, c := range []struct {
		args []string
		want Tracing
	}{
		{nil, Tracing{Address: "localhost:4317"}},
		{[]string{"--experimental-enable-distributed-tracing", address + "otel"}, Tracing{On: true, Address: "otel:4317"}},
		{[]string{address + "https://[::1]:1/", rate + "2000000"}, Tracing{Address: "[::1]:1", TLS: true, PerMillion: 1e6}},
		{[]string{address + ":1", "--experimental-" + address[2:] + "old:2"}, Tracing{Address: "localhost:1"}},
		{[]string{address + "unix:///s"}, Tracing{Address: "unix:///s"}},
	} {
		c.want.Service = "etcd"
		if got := must(t, nil, c.args...).Tracing; got != c.want {
			t.Errorf("%q: %+v, want %+v", c.args, got, c.want)
		}
	}
}
