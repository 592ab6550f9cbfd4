package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"pando/config"
	"pando/internal/cli/clientcmd"
	"pando/internal/cli/console"
	"pando/internal/cli/session"
	"pando/internal/network/endpoint"
	"pando/server"
)

// healthPatience bounds a health check: a server that does not answer within is not well.
const healthPatience = 5 * time.Second

// healthUsage is what `pando health --help` says.
const healthUsage = `Usage: pando health [flags]

Asks the server on this machine that has these flags and variables whether it is
healthy: exit code 0 if it is and 1 if it is not. The flags are those of the server,
see pando --help; without any it is the one at http://localhost:2379.
In a container whose process 1 is the server, the default is the flags of that process.

With --endpoints URL,... it takes the client's flags instead, and asks each of those.
Without flags it finds a member that was started with --init or --join, as the client does.
`

// runHealth is `pando health`, the health check of an image that holds nothing but
// this program: it asks the server on this machine that has the same flags and
// variables. It returns the exit code, 0 if that server is healthy and 1 if it is not.
func runHealth(p *program, args []string) int {
	if len(args) > 0 && isHelpFlag(args[0]) {
		fmt.Fprint(p.out, healthUsage)
		return 0
	}
	asClient := []string{"health", "--output", string(p.format)}
	if clientcmd.NamesEndpoints(args) || len(args) == 0 && dirOfRootEnv() != "" {
		return clientcmd.Main(p.name, append(asClient, args...))
	}
	cfg, err := healthConfig(args)
	if err != nil {
		return p.refuse(err)
	}
	if len(args) == 0 && meansLocalMember(cfg) {
		return clientcmd.Main(p.name, append(asClient, "--timeout", healthPatience.String()))
	}
	var addresses []string
	for _, l := range cfg.ListenClient {
		addresses = append(addresses, l.Address)
	}
	p.noteIgnoredEndpoints(addresses...)
	ctx, cancel := context.WithTimeout(context.Background(), healthPatience)
	defer cancel()
	answer, err := askHealth(ctx, cfg)
	if err != nil {
		_ = p.format.Print(p.out, console.HealthObject([]string{err.Error()}), func() error {
			fmt.Fprintln(p.errOut, "not healthy:", err)
			return nil
		})
		return 1
	}
	_ = p.format.Println(p.out, console.HealthObject(nil), answer) // the exit code is about the server alone
	return 0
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
	for len(words) > 0 && namesServer(words[0]) {
		words = words[1:]
	}
	if cfg, err := config.Parse(words); err == nil {
		return cfg, nil
	}
	return config.Parse(nil) // process 1 runs another command
}

// namesServer reports whether a word may precede the flags of a server.
func namesServer(word string) bool {
	c := find(word)
	return isProgram(word) || (c != nil && c.name == "serve")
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
	client, err := server.OwnClient(cfg, at)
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
