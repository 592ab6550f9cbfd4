// Package config turns the command line, the environment and a configuration file into one checked Config.
//
// It promises etcd 2.3.8's rules (docs/dev/spec/server.md, sections 1 to 4): the same flags under the same names,
// types and defaults, `-name x`, `--name x` and `--name=x` alike, the same exit codes and, where a script may
// look for them, the same words. A flag beats PANDO_MY_FLAG, which beats ETCD_MY_FLAG, which beats the
// configuration file, which beats the defaults of an image or a package (packaged.go). Nothing is
// dropped in silence: a flag that has no meaning here earns a warning (ignored.go).
//
// It asks of its caller: print Config.Notes once there is a logger; call CheckBootstrap when the data directory is empty (the
// initial-* flags are ignored once data exists) and CheckFDLimit before listening. Nothing here logs, exits, listens or
// reads a file but that one, though it may look whether a path exists; CheckBootstrap may resolve host names.
//
// URLs are strings in the form that url.URL prints, sorted, because member ids and the member list are made of those bytes.
package config

import (
	"fmt"
	"os"
	"strings"
	"time"

	"go.uber.org/zap/zapcore"

	"pando/internal/logging"
)

// Config is a checked configuration. It is read only once Parse has returned it.
type Config struct {
	Name    string // this member's key in InitialCluster; may be empty on a restart
	DataDir string // as given; default NAME.etcd in the working directory
	WALDir  string // where the .wal files are: --wal-dir itself, or DataDir/member/wal
	SnapDir string // where the .snap files are: DataDir/member/snap, whatever --wal-dir says

	// SnapshotCount is the number of applied entries between two snapshots; 0: nobody asked, go by bytes of WAL.
	SnapshotCount uint64
	MaxSnapshots  int  // .snap files kept; 0: all
	MaxWALs       int  // .wal files kept; 0: all
	EventHistory  int  // events that a watcher may look back on, at least MinEventHistory
	QuietWatches  bool // a v2 watch from before those events waits, if its keys have not changed since
	Undo          Undo

	// TTLGrace is how long after an election or a start nothing expires.
	TTLGrace  time.Duration
	Heartbeat time.Duration // > 0
	Election  time.Duration // >= 5 * Heartbeat, <= 50 s

	ListenPeer      []Listen
	ListenClient    []Listen
	ListenMetrics   []Listen // for /metrics and /health alone; may be empty
	AdvertiseClient []string // published at every start, with the bound port in place of 0
	AdvertisePeer   []string // --initial-advertise-peer-urls

	ClientTLS TLS // zero if no client URL is https
	PeerTLS   TLS // for the connections to other members too

	Limits Limits
	APIs   APIs
	V3
	Compare Compare
	Audit   Audit
	Backups Backups
	Offsite Offsite
	Tracing Tracing

	// LimitsPings says that a setting asks for MinPing, whose default does not hold on a TLS port that also serves HTTP.
	LimitsPings bool

	Enrollment Enrollment
	Voting     Voting
	Repair     bool // a damaged or emptied member replaces itself

	Site            string // "" without --site
	AvoidLeadership bool

	InitialCluster  []Member // by name; no name twice. For an empty data directory only, see CheckBootstrap
	JoinExisting    bool     // --initial-cluster-state existing
	Token           string   // goes into member and cluster ids
	StrictReconfig  bool
	ForceNewCluster bool // drop all other members and go on alone

	// Discovery matters to an empty data directory only. A member that has data ignores it, and should say so.
	Discovery Discovery
	ProxyMode bool // --proxy on or readonly: an empty directory becomes a proxy's
	Proxy     Proxy

	CORS        []string // origins as given, or "*"; empty: no CORS headers
	Hosts       []string // that requests over plain HTTP may be for; empty or "*": any
	EnablePprof bool
	// RemoteBackups lets any machine fetch a snapshot while authentication is off.
	RemoteBackups bool
	Self          Self
	UI            string // of the page below /ui/: "off", "readonly" or "on"

	LogLevel      zapcore.Level
	PackageLevels map[string]zapcore.Level // other levels for single packages, under etcd's names
	SlowRequest   time.Duration            // how long a request may take before it is logged; 0: for ever
	LogFormat     string                   // "console" or "json"
	LogOutputs    []string                 // "stderr", "stdout" or the path of a file; at least one
	LogRotation   *logging.Rotation        // of the files; nil: they only grow

	// Notes are what the user should hear before anything else, in order.
	Notes []Note

	// For the hints of CheckBootstrap: which of its flags were left alone.
	defaultCluster, defaultPeerURLs bool
	unusedDiscovery                 string // see CheckDiscovery
	openedPort                      error  // see CheckTakeover

	clientPatterns, peerPatterns []string // see AdvertisePatterns
	givenPeer                    []string // see PeerURLsAreGiven
	defaultDataDir               bool
	openFounding                 error       // see CheckFounding
	formerDirs                   []formerDir // see CheckNewMember
	certHosts                    hostList
	scrubEvery                   goTime
}

// Discovery says where a member without data, or a proxy, finds the members of its cluster, if not in --initial-cluster. At
// most one of URL and SRV is set. Nothing of it is checked: it means nothing once data exists.
type Discovery struct {
	URL   string // a token of a discovery service; "" is none
	Proxy string // HTTP proxy for the way there, URL or host:port; "" is none
	// FallBackToProxy: what to become if the token is full. Otherwise that is a reason to exit.
	FallBackToProxy bool

	SRV     string // DNS domain; "" is none
	SRVName string // suffix of the service's name
}

// Listen is one address to listen on.
type Listen struct {
	URL     string // http://host:port or https://host:port; unix://file or unixs://file
	Address string // host:port, for net.Listen
	File    string // of a unix socket, which has no Address
	// Optional marks the second of the default ports (4001, 7001), which nobody asked for by name: if it is
	// taken, that costs a warning. Any other address that cannot be had is a reason not to start.
	Optional bool
	// OnlyRPC leaves the address to gRPC.
	OnlyRPC bool
	// ReusePort lets other processes listen there too.
	ReusePort bool
}

// Member is one name of --initial-cluster.
type Member struct {
	Name     string
	PeerURLs []string
}

// Note is a line for the log, written before there was one.
type Note struct {
	Level zapcore.Level
	Text  string
}

// ExitError says how the process has to end: with Code, after printing Stdout and Stderr (whole lines, either may be empty).
// Code is 0 for --help and --version, 2 for a flag that is unknown or cannot be read, 1 for everything else.
type ExitError struct {
	Code           int
	Usage          bool // how the program is called comes first on stdout
	Stdout, Stderr string
}

// Error is what would go to stderr.
func (e *ExitError) Error() string { return strings.TrimRight(e.Stderr, "\n") }

// refuse makes the ExitError of a configuration that was understood but cannot be run.
func refuse(format string, args ...any) *ExitError {
	return &ExitError{Code: 1, Stderr: fmt.Sprintf(format, args...) + "\n"}
}

// Parse reads args (without the program's name) and the process environment. Every error is an *ExitError.
func Parse(args []string) (*Config, error) { return parse(args, os.Environ()) }

// ParseAsEtcd is Parse for a program that was started under the name etcd.
func ParseAsEtcd(args []string) (*Config, error) {
	f := newFlags()
	f.asEtcd = true
	return f.load(args, os.Environ())
}

func parse(args, environ []string) (*Config, error) { return newFlags().load(args, environ) }

func (f *flags) load(args, environ []string) (*Config, error) {
	err := f.parse(args, environ)
	f.noteRemarks()
	if err == nil {
		var c *Config
		if c, err = f.config(); err == nil {
			return c, nil
		}
	}
	// The notes name the environment variables that were used: one of them may be the reason.
	if exit := err.(*ExitError); exit.Code == 1 {
		var said strings.Builder
		for _, n := range f.notes {
			said.WriteString(n.Text + "\n")
		}
		exit.Stderr = said.String() + Redacted(exit.Stderr)
	}
	return nil, err
}

// config checks the values of the flags against each other, in etcd's order, and builds the Config from them.
func (f *flags) config() (*Config, error) {
	if err := f.checkBootstrapMethod(); err != nil {
		return nil, err
	}
	if err := f.offsiteBackups(); err != nil {
		return nil, err
	}
	if err := f.chooseDefaults(); err != nil {
		return nil, err
	}
	if err := f.checkVoting(); err != nil {
		return nil, err
	}
	f.readNoLimits()
	c := f.convert()
	f.packageLevels(c)
	f.logOutputsTo(c)
	rpc := f.httpURLs()
	if err := f.urls(c, rpc); err != nil {
		return nil, err
	}
	f.sockets(c)
	if err := f.checkNumbers(); err != nil {
		return nil, err
	}
	var err error
	c.Compare, c.Tracing, c.Undo = f.compareConfig(), f.tracingConfig(), f.undoConfig()
	if c.V3, err = f.v3Config(); err != nil {
		return nil, err
	}
	if c.Audit, err = f.auditConfig(); err != nil {
		return nil, err
	}
	if err := f.cluster(c); err != nil {
		return nil, err
	}
	if err := f.tls(c); err != nil {
		return nil, err
	}
	return c, f.finish(c)
}

// chooseDefaults takes those of a self-managed member, or else those of the image.
func (f *flags) chooseDefaults() error {
	f.dropPlainURLs()
	if err := f.enroll(); err != nil {
		return err
	}
	if !f.given("repair") {
		f.cfg.Repair = f.cfg.SelfManaged()
	}
	return f.packagedURLs()
}

// finish decides where the member's files go, and collects the notes.
func (f *flags) finish(c *Config) error {
	c.unusedDiscovery, c.openedPort, c.formerDirs = f.unusedDiscovery(), f.openedPort(c.APIs), f.formerDirs()
	c.openFounding = f.openFounding()
	f.noteUnusedVolume()
	f.noteIgnored()
	f.directories(c)
	err := f.scheduleBackups(c)
	c.Notes = f.notes
	return err
}

// convert returns a Config with the values that follow from single flags.
func (f *flags) convert() *Config {
	c := new(f.cfg)
	c.Name = f.name
	c.MaxSnapshots, c.MaxWALs = int(f.maxSnapshots), int(f.maxWALs)
	c.Heartbeat, c.Election = f.heartbeat.duration(), f.election.duration()
	c.TTLGrace = f.ttlGrace.duration()
	c.JoinExisting = f.clusterState.value == "existing"
	c.ProxyMode, c.Proxy = f.proxy.value != "off", f.proxyConfig()
	c.Discovery.FallBackToProxy = f.discoveryFallback.value == "proxy"
	c.APIs = f.apis()
	c.LimitsPings = f.given("grpc-keepalive-min-time") && f.v3.minPing > 0
	c.UI = f.ui.value
	c.LogFormat = f.logFormat.value
	c.SlowRequest = f.slowRequest.duration()
	c.Limits = f.limits.limits()
	if !f.given("max-concurrent-streams") {
		c.Limits.RPCStreams = rpcStreams
	}
	if !f.given("ttl-grace") {
		c.TTLGrace = c.Election
	}
	if f.debug {
		c.LogLevel = zapcore.DebugLevel
	}
	return c
}
