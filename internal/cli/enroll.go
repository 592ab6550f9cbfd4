package cli

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"pando/config"
	"pando/config/flaghelp"
	"pando/internal/cli/console"
	"pando/internal/cli/flags"
	"pando/internal/cli/session"
	"pando/internal/cluster/start/enroll"
	"pando/internal/network/endpoint"
	"pando/internal/network/peer"
	"pando/internal/security/ca"
)

// onMember is what env, token and cert have in common: flags, and the member that they name.
type onMember struct {
	*program
	*flags.Set
	help                      string
	dataDir, name, configFile string
}

// errUsage marks a command line that cannot be understood.
var errUsage = errors.New("usage")

func newOnMember(p *program, command, help string) *onMember {
	c := &onMember{program: p, Set: flags.New(command), help: help}
	c.StringVar(&c.dataDir, "data-dir", "",
		"The member's data `directory`. Default: as for the server, or "+session.PackageDataDir+".")
	c.StringVar(&c.name, "name", "", "The member's `name`, if it has the default data directory.")
	c.StringVar(&c.configFile, "config-file", "", "The member's configuration `file`.")
	return c
}

// run reads the flags, wherever they stand, gives the other words to do, and returns the exit code.
func (c *onMember) run(args []string, do func(words []string) error) int {
	words, err := c.ParseWords(args, 0)
	code := badFlag
	if errors.Is(err, flag.ErrHelp) {
		fmt.Fprint(c.out, c.help, flaghelp.Entries(c.FlagSet))
		return 0
	}
	if err == nil {
		err = c.checkFlags()
	}
	if err == nil {
		if err = do(words); err == nil {
			return 0
		}
		if !errors.Is(err, errUsage) {
			code = 1
		}
	}
	return c.fail(c.Name(), code, err)
}

func (c *onMember) checkFlags() error {
	if c.Has("data-dir") && (c.Has("name") || c.Has("config-file")) {
		return errors.New("--name and --config-file have no effect with --data-dir")
	}
	return c.Check()
}

// member finds the member by the settings that the server would go by, or else by `pando env`.
func (c *onMember) member() (*enroll.Local, error) {
	dirs, named, err := session.LocalDirs(c.dataDir, c.name, c.configFile)
	if err != nil {
		return nil, err
	}
	if named || c.name != "" {
		return enroll.FindLocal(dirs)
	}
	chosen := dirOfRootEnv()
	if chosen != "" {
		dirs = append(dirs, chosen)
	}
	m, err := enroll.FindLocal(dirs)
	if here := session.DirsInWorkingDir(); err != nil && len(here) > 1 {
		return nil, fmt.Errorf("%w. Several members are here: %s", err, strings.Join(here, ", "))
	}
	if err == nil && chosen != "" && m.Dir != enroll.DirOf(chosen) {
		fmt.Fprintf(c.errOut, "note: this command uses the member at %s. "+
			"For the one in the environment, add --data-dir %s\n", m.Endpoint, quote(chosen))
	}
	return m, err
}

// withMember calls do with the member on this machine. It says so if the client would go elsewhere.
func (c *onMember) withMember(do func(*enroll.Local) error) error {
	m, err := c.member()
	if err != nil {
		return err
	}
	if name := variableForOtherServer(m.Endpoint); name != "" && c.dataDir+c.name+c.configFile == "" {
		fmt.Fprintf(c.errOut, "note: this command works only on this machine, so it uses the member at %s, "+
			"whatever %s says\n", m.Endpoint, name)
	}
	return do(m)
}

// change sends one request that writes, and marks its error if it may have been carried out. These
// routes answer 503 in that case too.
func change[T any](send func(context.Context) (T, error)) (T, error) {
	var sent atomic.Bool
	ctx := httptrace.WithClientTrace(context.Background(), &httptrace.ClientTrace{
		WroteHeaders: func() { sent.Store(true) },
	})
	answer, err := send(ctx)
	refusal, answered := errors.AsType[*peer.Refusal](err)
	if err != nil && sent.Load() && (!answered || refusal.Status >= http.StatusInternalServerError) {
		err = endpoint.MarkInDoubt(ctx, err)
	}
	return answer, err
}

// commandFirst turns `--data-dir DIR token` into `token --data-dir DIR`, and likewise for env, cert
// and the other flags that name a member. It leaves all other command lines as they are.
func commandFirst(args []string) []string {
	c := newOnMember(nil, "", "")
	if c.Parse(args) != nil {
		return args
	}
	if found := find(c.Arg(0)); found == nil || !slices.Contains([]string{"token", "env", "cert"}, found.name) {
		return args
	}
	at := len(args) - c.NArg()
	return slices.Concat(args[at:at+1], args[:at], args[at+1:])
}

const envHelp = `Usage: eval "$(pando env [flags])"

Prints the variables with which pando and etcdctl talk to the member on this machine as root.
The member has to be one that was started with --init or --join. Pando's own clients usually
find it without them. Variables that would select another cluster or user are emptied.

`

// overridingVariables would send a client to another cluster in spite of ETCDCTL_ENDPOINTS, or log it
// in as another user than root.
var overridingVariables = []string{
	"PANDO_ENDPOINTS", "PANDO_ENDPOINT", "ETCDCTL_DISCOVERY_SRV",
	"PANDO_USERNAME", "ETCDCTL_USERNAME", "ETCDCTL_USER", "ETCDCTL_PASSWORD",
}

// runEnv is `pando env`.
func runEnv(p *program, args []string) int {
	c := newOnMember(p, "env", envHelp)
	return c.run(args, func(words []string) error {
		if len(words) > 0 {
			return fmt.Errorf("%w: it takes flags only", errUsage)
		}
		m, err := c.member()
		if err != nil {
			return err
		}
		issuer, certificate, key := m.Dir.CertFile(ca.CAPair), m.Dir.CertFile(ca.RootPair), m.Dir.KeyFile(ca.RootPair)
		if _, err := os.Stat(key); err != nil {
			return err
		}
		variables := console.Object{}
		var lines []string
		for _, v := range [][2]string{
			{"ENDPOINTS", m.Endpoint},
			{"CA_FILE", issuer}, {"CERT_FILE", certificate}, {"KEY_FILE", key}, // ours, and etcd's v2 client
			{"CACERT", issuer}, {"CERT", certificate}, {"KEY", key}, // etcd's v3 client
		} {
			variables["ETCDCTL_"+v[0]] = v[1]
			lines = append(lines, "export ETCDCTL_"+v[0]+"="+quote(v[1]))
		}
		for _, name := range overridingVariables {
			if os.Getenv(name) != "" {
				variables[name] = "" // clients ignore an empty variable
				lines = append(lines, "export "+name+"=")
			}
		}
		return p.format.Println(p.out, variables, strings.Join(lines, "\n"))
	})
}

// dirOfRootEnv returns the data directory that `pando env` has set the environment for, or "".
func dirOfRootEnv() string {
	dir, found := strings.CutSuffix(os.Getenv("ETCDCTL_CERT_FILE"), enroll.DirOf("/").CertFile(ca.RootPair))
	if !found {
		return ""
	}
	return cmp.Or(dir, "/")
}

// ttl is the flag.Value of --ttl. A plain number is seconds, as for the client's --ttl.
type ttl struct{ config.Lifetime }

// Set implements flag.Value.
func (t *ttl) Set(text string) error {
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		text += "s"
	}
	return t.Lifetime.Set(text)
}

func ttlOf(d time.Duration) ttl { return ttl{config.Lifetime(d)} }

func (t *ttl) duration() time.Duration { return time.Duration(t.Lifetime) }
