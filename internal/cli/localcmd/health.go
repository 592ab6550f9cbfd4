package localcmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"pando/config"
	"pando/internal/api/ports"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/session"
	"pando/internal/network/endpoint"
)

// healthPatience bounds a health check: a server that does not answer within is not well.
const healthPatience = 5 * time.Second

// HealthHelp explains `pando health`.
const HealthHelp = `Exits with status 0 if the server is healthy, and with 1 if it is not.

Give it the server's flags and variables, and it asks that server. Without any,
it asks a member that was started with --init or --join, or else
http://localhost:2379. In a container whose process 1 is the server, it takes
the flags of that process.

Or give it the client's flags, such as --endpoints, and it asks each endpoint.
One line cannot have both kinds of flags.`

// Health is `pando health`, the health check of an image that holds nothing but this program. Its
// arguments are the flags of the server that it asks.
func Health(ctx context.Context, s *session.Session, serverFlags []string) error {
	if s.HasClientFlags() || (len(serverFlags) == 0 && dirOfRootEnv() != "") {
		return askEndpoints(ctx, s)
	}
	cfg, err := healthConfig(serverFlags)
	if refusal, ok := errors.AsType[*config.ExitError](err); ok {
		fmt.Fprint(s.Out, refusal.Stdout)
		return &exit.Error{Status: min(refusal.Code, exit.StatusUsage), Text: refusal.Error()}
	}
	if len(serverFlags) == 0 && meansLocalMember(cfg) {
		s.Timeout = healthPatience
		return askEndpoints(ctx, s)
	}
	var addresses []string
	for _, l := range cfg.ListenClient {
		addresses = append(addresses, l.Address)
	}
	noteIgnoredEndpoints(s, addresses...)
	ctx, cancel := context.WithTimeout(ctx, healthPatience)
	defer cancel()
	answer, err := askHealth(ctx, cfg)
	if err != nil {
		return showHealth(s, "", err.Error())
	}
	return showHealth(s, answer+"\n")
}

// showHealth prints the responses of the healthy servers, and the problems of the others. The result
// in JSON has the field of GET /health, and the same as a boolean.
func showHealth(s *session.Session, responses string, problems ...string) error {
	healthy := len(problems) == 0
	result := console.Object{"health": strconv.FormatBool(healthy), "healthy": healthy, "problems": console.JSONList(problems)}
	err := s.Show(result, func() {
		fmt.Fprint(s.Out, responses)
		for _, problem := range problems {
			fmt.Fprintln(s.Err, "not healthy:", problem)
		}
	})
	if !healthy {
		return &exit.Error{Status: exit.StatusUsage}
	}
	return err
}

// healthConfig parses the command's flags. Without any, it takes the flags of process 1 if that
// process is a server of this program, as in the container image.
func healthConfig(args []string) (*config.Config, error) {
	first, _ := os.Stat("/proc/1/exe") // SameFile is false for a missing file
	own, _ := os.Stat("/proc/self/exe")
	if len(args) > 0 || !os.SameFile(first, own) {
		return config.Parse(args)
	}
	line, _ := os.ReadFile("/proc/1/cmdline") // an empty line has no flags
	words := strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")[1:]
	for len(words) > 0 && !strings.HasPrefix(words[0], "-") { // such as `etcd` or `serve`
		words = words[1:]
	}
	if cfg, err := config.Parse(words); err == nil {
		return cfg, nil
	}
	return config.Parse(nil) // process 1 runs another command
}

// meansLocalMember reports whether the client finds a member, and no variable names another address.
func meansLocalMember(cfg *config.Config) bool {
	isDefault := func(l config.Listen) bool {
		return l.Optional || cfg.SelfManaged() && l.Address == "0.0.0.0:2379"
	}
	if !slices.ContainsFunc(cfg.ListenClient, isDefault) || len(cfg.ListenMetrics) > 0 {
		return false
	}
	m, _ := session.FindLocal(func(string) bool { return false })
	return m != nil
}

// askHealth returns what GET /health says, or why that is not 200. An http URL, also one for
// metrics, goes before https: --client-cert-auth may not let the server's own certificate in.
func askHealth(ctx context.Context, cfg *config.Config) (string, error) {
	if len(cfg.ListenClient) == 0 {
		return "", errors.New("there is no client URL")
	}
	at := cfg.ListenClient[0]
	for _, l := range slices.Concat(cfg.ListenClient, cfg.ListenMetrics) {
		if !l.Secure() && !l.OnlyRPC {
			at = l
			break
		}
	}
	client, err := ports.OwnClient(cfg, at)
	if err != nil {
		return "", err
	}
	got, err := endpoint.Call(ctx, client, http.MethodGet, at.Base()+"/health", nil)
	answer := fmt.Sprintf("%.1000s", bytes.TrimSpace(got.Body))
	switch {
	case err != nil:
		return "", err
	case got.Code != http.StatusOK:
		return "", fmt.Errorf("%s: %s", got.Status, answer)
	case !saysHealthy.MatchString(answer):
		return "", fmt.Errorf("%s: the response is not from etcd or Pando: %.60q", at.Base(), answer)
	}
	return answer, nil
}

// saysHealthy matches the response of each version of etcd. Any web server may respond with 200.
var saysHealthy = regexp.MustCompile(`^\{"health": ?"?true\b`)

// askEndpoints asks only the given endpoints whether they are healthy.
func askEndpoints(ctx context.Context, s *session.Session) error {
	endpoints, err := s.FindEndpoints()
	if err != nil {
		return showHealth(s, "", err.Error())
	}
	if !s.NamesCluster() { // the second default is only the old port, on which a server need not listen
		endpoints = endpoints[:1]
	}
	var problems []string
	var text strings.Builder
	for _, url := range endpoints {
		h, err := s.HealthAt(ctx, url)
		if err == nil && !h.Healthy {
			err = errors.New(cmp.Or(h.Reason, "it cannot carry out writes"))
		}
		if err != nil {
			problems = append(problems, console.WithoutPasswords(url)+": "+err.Error())
			continue
		}
		if len(endpoints) > 1 {
			text.WriteString(console.WithoutPasswords(url) + " ")
		}
		text.WriteString(`{"health": "true"}` + "\n") // as GET /health responds
	}
	return showHealth(s, text.String(), problems...)
}
