package config

import "flag"

// listenFlags are those that etcd 3.x has about where and how to listen.
func (f *flags) listenFlags(s *flag.FlagSet) {
	f.listenHTTP, f.listenMetrics = urlList{port: "2379"}, urlList{port: "2381"}
	s.Var(&f.listenHTTP, "listen-client-http-urls",
		"Separate `URLs` to listen on for HTTP clients. If you set this flag, the URLs of "+
			"--listen-client-urls serve only gRPC.")
	s.Var(&f.listenMetrics, "listen-metrics-urls",
		"Extra `URLs` that serve only /metrics, /health, /livez and /readyz. They accept at most 20 "+
			"connections. The client port still serves these paths too.")
	s.Var(&choice{value: "basic", of: []string{"basic", "extensive"}}, "metrics",
		"Level of `detail` of the metrics in etcd: basic or extensive. The flag has no effect, because Pando "+
			"always serves all metrics.")
	s.BoolVar(&f.reusePort, "socket-reuse-port", false,
		"Let other processes listen on the same ports (SO_REUSEPORT).")
	s.Bool("socket-reuse-address", true,
		"Allow listening on a port that still has connections in TIME_WAIT (SO_REUSEADDR). This option is "+
			"always on, even if you set it to false.")
}

// httpURLs has --listen-client-http-urls take HTTP from --listen-client-urls, if they are given. It returns the latter, where only
// gRPC is spoken then: HTTP must not be open there to people who had no access to it.
func (f *flags) httpURLs() (rpc []Listen) {
	if !f.listenHTTP.given {
		return nil
	}
	switch {
	case !f.listenClient.given:
	case f.v3.enable && f.proxy.value == "off":
		rpc = listens(urlSet{f.listenClient.read(f.scheme(false)), true})
		for i := range rpc {
			rpc[i].OnlyRPC = true
		}
	default:
		f.warn("nobody listens on the URLs of %s: %s takes HTTP from them, and without the v3 API there is nothing else",
			f.from["listen-client-urls"], f.from["listen-client-http-urls"])
	}
	f.listenClient = f.listenHTTP
	f.from["listen-client-urls"] = f.from["listen-client-http-urls"]
	return rpc
}

// sockets fills in where metrics are served, and the options of all sockets.
func (f *flags) sockets(c *Config) {
	if f.listenMetrics.given {
		c.ListenMetrics = listens(urlSet{f.listenMetrics.read("http"), true})
	}
	for _, port := range [][]Listen{c.ListenClient, c.ListenPeer, c.ListenMetrics} {
		for i := range port {
			port[i].ReusePort = f.reusePort
		}
	}
}
