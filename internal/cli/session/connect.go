package session

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"

	"pando/client"
	"pando/config"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/network/endpoint"
)

// Connect returns a client of the cluster. Unless --no-sync was given, it has asked for the members.
func (s *Session) Connect(ctx context.Context) (*client.Client, error) {
	c, err := s.NewClient()
	if err != nil {
		return nil, err
	}
	return c, s.Sync(ctx, c)
}

// Sync is Connect for a client that exists already.
func (s *Session) Sync(ctx context.Context, c *client.Client) error {
	if !s.NoSync {
		s.debugf("start to sync cluster using endpoints(%s)\n", strings.Join(c.Endpoints(), ","))
		if _, err := c.Sync(ctx); err != nil {
			return exit.NoContact(err)
		}
		s.debugf("got endpoints(%s) after sync\n", strings.Join(c.Endpoints(), ","))
	}
	s.debugf("Cluster-Endpoints: %s\n", strings.Join(c.Endpoints(), ", "))
	return nil
}

func (s *Session) debugf(format string, args ...any) {
	if s.debug {
		fmt.Fprintf(s.Err, format, args...)
	}
}

// NewClient makes a client out of the flags and variables. Nothing is sent.
func (s *Session) NewClient() (*client.Client, error) {
	endpoints, err := s.FindEndpoints()
	if err != nil {
		return nil, err
	}
	return s.clientOf(endpoints)
}

// clientOf is NewClient for other endpoints.
func (s *Session) clientOf(endpoints []string) (*client.Client, error) {
	cfg := client.Config{Endpoints: endpoints, Timeout: s.Timeout}
	var err error
	if cfg.Username, cfg.Password, err = s.Credentials(); err != nil {
		return nil, err
	}
	if cfg.TLS, err = s.TLSFor(endpoints); err != nil {
		return nil, err
	}
	if s.debug {
		cfg.Trace = func(method, url, body string) {
			data := ""
			if body != "" {
				data = " -d " + strconv.Quote(body)
			}
			fmt.Fprintf(s.Err, "cURL Command: curl -X %s %s%s\n", method, s.curlTarget(endpoints, url), data)
		}
	}
	return client.New(cfg)
}

// curlTarget is the URL of a request as curl takes it, which is another one for a unix socket.
func (s *Session) curlTarget(endpoints []string, address string) string {
	if s.Etcdctl {
		return address
	}
	for _, text := range endpoints {
		u, err := url.Parse(strings.TrimRight(text, "/"))
		if err != nil || !endpoint.IsSocket(u) {
			continue
		}
		if route, ok := strings.CutPrefix(address, u.Redacted()+"/"); ok {
			base := strings.Replace(u.Scheme, "unix", "http", 1) + "://" + endpoint.SocketHost
			return console.CommandLine([]string{"--unix-socket", u.Host + u.Path, base + "/" + route})
		}
	}
	return console.CommandLine([]string{address})
}

// clusterSetting is a flag or a variable that names the cluster.
type clusterSetting struct {
	value    string
	isDomain bool // the value is a domain with SRV records, not a list of URLs
	isFlag   bool
}

// chooseCluster returns the setting that counts, or the zero value. Flags outrank variables, and
// then the newest spelling wins. etcd's client goes by the spelling first.
func (s *Session) chooseCluster() (chosen clusterSetting) {
	for _, spelling := range []struct{ flag, variable string }{
		{s.discoverySRV, "DISCOVERY_SRV"}, {s.endpoints, "ENDPOINTS"}, {s.endpoint, "ENDPOINT"}, {s.peers, "PEERS"},
	} {
		setting := clusterSetting{
			value:    cmp.Or(spelling.flag, s.Variable(spelling.variable)),
			isDomain: spelling.variable == "DISCOVERY_SRV",
			isFlag:   spelling.flag != "",
		}
		switch {
		case setting.value == "":
		case setting.isFlag || s.Etcdctl:
			return setting
		case chosen.value == "":
			chosen = setting
		}
	}
	return chosen
}

// NamesCluster reports whether a flag or a variable says where the cluster is.
func (s *Session) NamesCluster() bool { return s.chooseCluster().value != "" }

// FindEndpoints returns the URLs of the cluster that the command works on.
func (s *Session) FindEndpoints() ([]string, error) {
	switch chosen := s.chooseCluster(); {
	case chosen.isDomain:
		return lookUp(chosen.value, s.Variable("DISCOVERY_SRV_NAME"), s.usesPlainRecords())
	case chosen.value != "":
		return s.endpointsIn(chosen), nil
	case s.impliesTLS(chosen):
		return []string{"https://127.0.0.1:2379"}, nil
	}
	if m := s.localMember(); m != nil {
		return []string{m.Endpoint}, nil
	}
	return client.DefaultEndpoints, nil
}

// endpointsIn returns the URLs of a setting. HOST:PORT means http, unless the variables of etcd's v3
// client turn TLS on.
func (s *Session) endpointsIn(chosen clusterSetting) []string {
	all := SplitURLs(chosen.value)
	for i, text := range all {
		if !strings.Contains(text, "://") && s.impliesTLS(chosen) {
			all[i] = "https://" + text
		}
	}
	return all
}

// impliesTLS reports whether HOST:PORT means https. etcd's v3 client turns TLS on for any of its TLS
// variables. They may be meant for another cluster, so here they count only together with that client's
// endpoints, or with its password, which must not be sent in the clear.
func (s *Session) impliesTLS(chosen clusterSetting) bool {
	switch {
	case s.Etcdctl:
		return false
	case V3DemandsTLS():
		return true
	case !V3Spelling.IsSet() && !V3SkipsVerification():
		return false
	}
	endpointsOfV3 := !chosen.isFlag && chosen.value != "" && chosen.value == os.Getenv("ETCDCTL_ENDPOINTS")
	return s.userOfV3() != "" || (s.V3 && endpointsOfV3)
}

// SplitURLs reads a list of URLs as the server's flags do. Blanks and semicolons separate them as well.
func SplitURLs(text string) []string {
	var all []string
	for _, element := range config.SplitList(strings.ReplaceAll(text, ";", ",")) {
		all = append(all, strings.Fields(element)...)
	}
	return all
}

// usesPlainRecords reports whether the SRV records of members without TLS count. They always do in
// etcdctl 2.3. Later v2 clients take any value of the variable for true, and the v3 client parses it.
func (s *Session) usesPlainRecords() bool {
	if s.Etcdctl {
		return true
	}
	if s.Given["insecure-discovery"] {
		return s.insecureDiscovery
	}
	text := s.Variable("INSECURE_DISCOVERY")
	on, err := strconv.ParseBool(text)
	return on || (err != nil && text != "")
}

// lookUp asks DNS for the client URLs of the members of a domain: those with TLS and, if insecure, the
// others. The suffix tells the clusters of one domain apart, and may be empty.
func lookUp(domain, suffix string, insecure bool) ([]string, error) {
	if suffix != "" {
		suffix = "-" + suffix
	}
	var found []string
	var failures []error
	for _, service := range []struct{ name, scheme string }{{"etcd-client-ssl", "https"}, {"etcd-client", "http"}} {
		if service.scheme == "http" && !insecure {
			continue
		}
		_, records, err := net.LookupSRV(service.name+suffix, "tcp", domain)
		failures = append(failures, err) // Join drops a nil
		for _, r := range records {
			host := net.JoinHostPort(strings.TrimSuffix(r.Target, "."), strconv.Itoa(int(r.Port)))
			found = append(found, service.scheme+"://"+host)
		}
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("dns lookup errors: %w", errors.Join(failures...))
	}
	return found, nil
}

// TLS reads the certificate files. It returns nil if none was named. For endpoints with TLS, the
// variables of the v3 client count too.
func (s *Session) TLS(endpoints ...string) (*tls.Config, error) {
	certFile := cmp.Or(s.certFile, s.Variable("CERT_FILE"))
	keyFile := cmp.Or(s.keyFile, s.Variable("KEY_FILE"))
	caFile := cmp.Or(s.caFile, s.Variable("CA_FILE"))
	own := TLSCommand{Endpoints: endpoints, HasCA: caFile != "", HasPair: certFile+keyFile != ""}
	fallback := V3Spelling.Fallback(own, s.Warn)
	certFile, keyFile = cmp.Or(certFile, fallback.CertFile), cmp.Or(keyFile, fallback.KeyFile)
	if certFile+keyFile+caFile == "" && fallback.Roots == nil {
		return nil, nil
	}
	cfg := &tls.Config{RootCAs: fallback.Roots}
	if certFile != "" || keyFile != "" {
		if certFile == "" || keyFile == "" {
			return nil, fmt.Errorf("KeyFile and CertFile must both be present[key: %s, cert: %s]", keyFile, certFile)
		}
		if err := endpoint.FollowCertificate(cfg, certFile, keyFile); err != nil {
			return nil, err
		}
	}
	if caFile != "" {
		if err := endpoint.FollowCAs(cfg, caFile); err != nil {
			return nil, err
		}
	}
	return cfg, nil
}
