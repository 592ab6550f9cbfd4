package config

import (
	"cmp"
	"flag"
	"net"
	"strings"
)

// Tracing says where OpenTelemetry spans go.
type Tracing struct {
	On                bool
	Address           string // host:port of a collector
	TLS               bool
	Service, Instance string // Instance may be empty
	PerMillion        int    // of the requests without a traceparent
}

const (
	tracingPort = "4317"
	million     = 1_000_000
)

// tracingFlags are etcd's flags for traces in both spellings, as given.
type tracingFlags struct {
	new, old Tracing
}

func (f *flags) tracingFlags(s *flag.FlagSet) {
	for prefix, t := range map[string]*Tracing{"": &f.tracing.new, "experimental-": &f.tracing.old} {
		usage := func(name, text string) (string, string) {
			if prefix != "" {
				text = "The old name of --" + name + "."
			}
			return prefix + name, text
		}
		name, text := usage("enable-distributed-tracing", "Send OpenTelemetry spans for the requests of both APIs.")
		s.BoolVar(&t.On, name, false, text)
		name, text = usage("distributed-tracing-address",
			"`Host:port` of a collector that accepts OTLP over gRPC. For TLS, write https://HOST:PORT. The "+
				"collector's certificate is then verified against the system's CAs.")
		s.StringVar(&t.Address, name, "localhost:"+tracingPort, text)
		name, text = usage("distributed-tracing-service-name",
			"`Name` of the service in spans (service.name). Give all members the same name.")
		s.StringVar(&t.Service, name, "etcd", text)
		name, text = usage("distributed-tracing-instance-id", "`Name` of this member in spans (service.instance.id). Default: --name.")
		s.StringVar(&t.Instance, name, "", text)
		name, text = usage("distributed-tracing-sampling-rate",
			"Number of `requests` per million to trace, among those that arrive without a traceparent header.")
		s.IntVar(&t.PerMillion, name, 0, text)
	}
}

// tracingConfig reads the flags. The newer spelling of a setting wins.
func (f *flags) tracingConfig() Tracing {
	spelling := func(name string) Tracing { return newerSpelling(f, name, f.tracing.new, f.tracing.old) }
	t := Tracing{
		On:         spelling("enable-distributed-tracing").On,
		Service:    spelling("distributed-tracing-service-name").Service,
		Instance:   spelling("distributed-tracing-instance-id").Instance,
		PerMillion: spelling("distributed-tracing-sampling-rate").PerMillion,
	}
	t.Address, t.TLS = collectorAddress(spelling("distributed-tracing-address").Address)
	t.Service = cmp.Or(t.Service, "etcd")
	if rate := min(max(t.PerMillion, 0), million); rate != t.PerMillion {
		f.warn("the sampling rate of traces goes from 0 to %d: using %d in place of %d", million, rate, t.PerMillion)
		t.PerMillion = rate
	}
	if t.On && f.proxy.value != "off" {
		f.warn("a proxy sends no traces")
	}
	return t
}

// collectorAddress understands a URL, and a host or a port alone. gRPC's own forms, such as
// unix:///run/otel.sock, stay as they are.
func collectorAddress(text string) (address string, secure bool) {
	text, secure = strings.CutPrefix(text, "https://")
	text = strings.TrimSuffix(strings.TrimPrefix(text, "http://"), "/")
	if strings.Contains(text, "/") {
		return text, secure
	}
	text = text[strings.LastIndexByte(text, '@')+1:] // gRPC sends no login, and the log shows the address
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		host, port = strings.Trim(text, "[]"), tracingPort
	}
	host = cmp.Or(host, "localhost")
	return net.JoinHostPort(host, port), secure
}
