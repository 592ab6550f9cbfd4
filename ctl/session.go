package ctl

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/schollz/progressbar/v3"

	"pando/client"
	"pando/config"
	"pando/internal/cli/tlsvars"
	"pando/internal/cli/undo"
	"pando/internal/cli/v3conn"
	"pando/internal/endpoint"
)

// session is one run of a command: its console, its input, and the flags that every command takes.
type session struct {
	*console
	globals
	in    io.Reader       // standard input; read it inside awaitInput
	given map[string]bool // the names of the flags on the command line
	at    *undo.Moment    // the value of --at, or nil

	command      string // the name of the command
	limit        timeLimit
	local        localSearch
	doubted      atomic.Bool // the outcome of one of the command's writes is unknown
	foundNothing bool        // the directory that the command read was empty
}

// newSession returns a session whose flags are still to be defined and parsed.
func newSession(con *console, stdin io.Reader) *session {
	return &session{console: con, in: stdin, given: map[string]bool{}}
}

// outcomeUnknown reports whether one of the command's writes may or may not have happened.
func (s *session) outcomeUnknown() bool { return s.doubted.Load() }

// variable reads PANDO_NAME, unless that is the server's, or ETCDCTL_NAME.
func (s *session) variable(name string) string {
	own := ""
	if slices.Contains(config.ClientVariables, name) {
		own = os.Getenv("PANDO_" + name)
	}
	return cmp.Or(own, os.Getenv("ETCDCTL_"+name))
}

// defaultTimeouts replaces the defaults of both timeouts by those of the environment.
func (s *session) defaultTimeouts(global *flags) error {
	for name, variable := range map[string]string{"timeout": "PANDO_TIMEOUT", "total-timeout": "PANDO_TOTAL_TIMEOUT"} {
		if text := os.Getenv(variable); text != "" && global.Lookup(name).Value.Set(text) != nil {
			return fmt.Errorf("%s=%s is not a time such as 30s", variable, text)
		}
	}
	return nil
}

// connect returns a client of the cluster. Unless --no-sync was given, it has asked for the members.
func (s *session) connect(ctx context.Context) (*client.Client, error) {
	c, err := s.newClient()
	if err != nil {
		return nil, err
	}
	return c, s.sync(ctx, c)
}

// sync is connect for a client that exists already.
func (s *session) sync(ctx context.Context, c *client.Client) error {
	if !s.noSync {
		s.debugf("start to sync cluster using endpoints(%s)\n", strings.Join(c.Endpoints(), ","))
		if _, err := c.Sync(ctx); err != nil {
			return noContact(err)
		}
		s.debugf("got endpoints(%s) after sync\n", strings.Join(c.Endpoints(), ","))
	}
	s.debugf("Cluster-Endpoints: %s\n", strings.Join(c.Endpoints(), ", "))
	return nil
}

func (s *session) debugf(format string, args ...any) {
	if s.debug {
		fmt.Fprintf(s.err, format, args...)
	}
}

// noContact gives the error of a command's first request its exit status, if no endpoint has answered.
func noContact(err error) error {
	if v3conn.Unavailable(err) {
		return failWith(statusUnreachable, err)
	}
	return err
}

// newClient makes a client out of the flags and variables. Nothing is sent.
func (s *session) newClient() (*client.Client, error) {
	endpoints, err := s.findEndpoints()
	if err != nil {
		return nil, err
	}
	return s.clientOf(endpoints)
}

// clientOf is newClient for other endpoints.
func (s *session) clientOf(endpoints []string) (*client.Client, error) {
	cfg := client.Config{Endpoints: endpoints, Timeout: s.timeout}
	var err error
	if cfg.Username, cfg.Password, err = s.credentials(); err != nil {
		return nil, err
	}
	if cfg.TLS, err = s.tlsFor(endpoints); err != nil {
		return nil, err
	}
	if s.debug {
		cfg.Trace = func(method, url, body string) {
			data := ""
			if body != "" {
				data = " -d " + strconv.Quote(body)
			}
			fmt.Fprintf(s.err, "cURL Command: curl -X %s %s%s\n", method, s.curlTarget(endpoints, url), data)
		}
	}
	return client.New(cfg)
}

// curlTarget is the URL of a request as curl takes it, which is another one for a unix socket.
func (s *session) curlTarget(endpoints []string, address string) string {
	if s.etcdctl {
		return address
	}
	for _, text := range endpoints {
		u, err := url.Parse(strings.TrimRight(text, "/"))
		if err != nil || !endpoint.IsSocket(u) {
			continue
		}
		if route, ok := strings.CutPrefix(address, u.Redacted()+"/"); ok {
			base := strings.Replace(u.Scheme, "unix", "http", 1) + "://" + endpoint.SocketHost
			return commandLine([]string{"--unix-socket", u.Host + u.Path, base + "/" + route})
		}
	}
	return commandLine([]string{address})
}

// clusterSetting is a flag or a variable that names the cluster.
type clusterSetting struct {
	value    string
	isDomain bool // the value is a domain with SRV records, not a list of URLs
	isFlag   bool
}

// chooseCluster returns the setting that counts, or the zero value. Flags outrank variables, and
// then the newest spelling wins. etcd's client goes by the spelling first.
func (s *session) chooseCluster() (chosen clusterSetting) {
	for _, spelling := range []struct{ flag, variable string }{
		{s.discoverySRV, "DISCOVERY_SRV"}, {s.endpoints, "ENDPOINTS"}, {s.endpoint, "ENDPOINT"}, {s.peers, "PEERS"},
	} {
		setting := clusterSetting{
			value:    cmp.Or(spelling.flag, s.variable(spelling.variable)),
			isDomain: spelling.variable == "DISCOVERY_SRV",
			isFlag:   spelling.flag != "",
		}
		switch {
		case setting.value == "":
		case setting.isFlag || s.etcdctl:
			return setting
		case chosen.value == "":
			chosen = setting
		}
	}
	return chosen
}

// findEndpoints returns the URLs of the cluster that the command works on.
func (s *session) findEndpoints() ([]string, error) {
	switch chosen := s.chooseCluster(); {
	case chosen.isDomain:
		return lookUp(chosen.value, s.insecureDiscovery || s.etcdctl)
	case chosen.value != "":
		return splitURLs(chosen.value), nil
	}
	if m := s.localMember(); m != nil {
		return []string{m.Endpoint}, nil
	}
	return client.DefaultEndpoints, nil
}

// splitURLs reads a list of URLs as the server's flags do. Blanks and semicolons separate them as well.
func splitURLs(text string) []string {
	var all []string
	for _, element := range config.SplitList(strings.ReplaceAll(text, ";", ",")) {
		all = append(all, strings.Fields(element)...)
	}
	return all
}

// lookUp asks DNS for the client URLs of the members of a domain: those with TLS and, if insecure, the others.
func lookUp(domain string, insecure bool) ([]string, error) {
	var found []string
	var failures []error
	for _, service := range []struct{ name, scheme string }{{"etcd-client-ssl", "https"}, {"etcd-client", "http"}} {
		if service.scheme == "http" && !insecure {
			continue
		}
		_, records, err := net.LookupSRV(service.name, "tcp", domain)
		if err != nil {
			failures = append(failures, err)
		}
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

// credentials are those of --username, or of USERNAME in the environment. Without a password there one is asked for.
func (s *session) credentials() (name, password string, err error) {
	given := cmp.Or(s.username, s.variable("USERNAME"))
	if given == "" {
		return "", "", nil
	}
	name, password, complete := strings.Cut(given, ":")
	file := s.passwordFile
	passwordInFlag := s.username != "" && password != ""
	if file == "" && (!passwordInFlag || s.etcdctl) {
		file = s.variable("PASSWORD_FILE")
	}
	if file != "" {
		text, err := os.ReadFile(file)
		return name, strings.TrimRight(string(text), "\r\n"), err
	}
	if !complete {
		password, err = s.ask("Password: ")
	}
	return name, password, err
}

// tls reads the certificate files. It returns nil if none was named. For endpoints with TLS, the
// variables of the v3 client count too.
func (s *session) tls(endpoints ...string) (*tls.Config, error) {
	certFile := cmp.Or(s.certFile, s.variable("CERT_FILE"))
	keyFile := cmp.Or(s.keyFile, s.variable("KEY_FILE"))
	caFile := cmp.Or(s.caFile, s.variable("CA_FILE"))
	own := tlsvars.Command{Endpoints: endpoints, HasCA: caFile != "", HasPair: certFile+keyFile != ""}
	fallback := tlsvars.V3.Fallback(own, s.warn)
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

// flush writes what has been printed so far. A pipe that nobody reads ends the command.
func (s *session) flush() error { return s.out.Flush() }

// progress returns what is to be called for each of so many steps: a bar on a terminal, nothing elsewhere.
func (s *session) progress(what string, steps int) func() {
	if s.errTerminal == nil || steps < 100 {
		return func() {}
	}
	bar := progressbar.NewOptions(steps, progressbar.OptionSetWriter(s.errTerminal.raw), progressbar.OptionSetDescription(what),
		progressbar.OptionShowCount(), progressbar.OptionThrottle(100*time.Millisecond), progressbar.OptionClearOnFinish())
	return func() { _ = bar.Add(1) } // a bar that cannot be drawn costs nobody anything
}
