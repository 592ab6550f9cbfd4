package config

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.uber.org/zap/zapcore"
)

const (
	defaultName       = "default"
	defaultPeerURLs   = "http://localhost:2380,http://localhost:7001"
	defaultClientURLs = "http://localhost:2379,http://localhost:4001"

	// MinEventHistory is how many events the v2 API promises to keep, and the default.
	MinEventHistory = 1000
	maxEventHistory = 10_000_000 // the ring is allocated at once
)

// flags is the whole flag table of etcd 2.3.8 with 3.4's additions and ours, and where the values go that anybody reads.
// A flag whose value only matters as "set" or "not set" has no field; value and given tell.
type flags struct {
	undo undoFlags

	all    *flag.FlagSet
	groups []group
	from   map[string]string // flag → the text that names where its value came from: "--name" or "ETCD_NAME"
	notes  []Note

	remarks []remark // about values, until it is known where each came from
	empty   []string // variables

	packaged map[string]string   // flag → the default that the image or the unit brings
	inImage  bool                // the packaged defaults are those of the container image
	asEtcd   bool                // the program was started under the name etcd
	inPod    bool                // Kubernetes has started the container
	shadowed map[string]override // by flag

	rootPassword string // the variable of Bitnami's image that asks for passwords, if it is set

	cfg Config // has the values that need no conversion

	name, dataDir, walDir          string
	maxSnapshots, maxWALs          uint
	ttlGrace, slowRequest          milliseconds
	heartbeat, election            milliseconds
	listenPeer, listenClient       urlList
	advertisePeer, advertiseClient urlList
	listenHTTP, listenMetrics      urlList
	reusePort                      bool
	initialCluster                 string
	clusterState                   choice
	discoveryFallback, proxy       choice
	proxyTimes                     proxyTimes
	debug, version                 bool
	ui                             choice
	logFormat                      choice
	logOutputs, logOutput          outputs
	rotateLogs                     bool
	logRotation                    rotation
	addr, bindAddr                 hostPort
	peerAddr, peerBindAddr         hostPort
	tlsMinVersion, tlsMaxVersion   tlsVersion
	validity                       uint // years
	cipherSuites                   suites
	limits                         limitFlags
	v3                             v3Flags
	compare                        compareFlags
	backups                        backupFlags
	tracing                        tracingFlags
}

// group is a section of the help text.
type group struct {
	title string
	set   *flag.FlagSet
	terse bool // names only
}

func newFlags() *flags {
	f := &flags{
		all:  flag.NewFlagSet("pando", flag.ContinueOnError),
		from: map[string]string{}, packaged: map[string]string{}, shadowed: map[string]override{},
	}
	f.all.SetOutput(io.Discard) // parse says it all in its ExitError
	f.all.Usage = func() {}
	f.group("A secure cluster with one flag for each machine", f.enrollmentFlags)
	f.group("Voters and read replicas, with --init and --join", f.votingFlags)
	f.group("Sites", f.siteFlags)
	f.group("Member", f.memberFlags)
	f.group("Cluster", f.clusterFlags)
	f.group("Discovery", f.discoveryFlags)
	f.group("Browsers and other HTTP clients", f.webFlags)
	f.group("Backups", f.backupFlags)
	f.group("Logging and profiling", f.logFlags)
	f.group("Traces", f.tracingFlags)
	f.group("Who changed what", f.auditFlags)
	f.group("TLS", f.tlsFlags)
	f.group("Undo", f.undoFlags)
	f.group("Limits", f.limitFlags)
	f.group("etcd's v3 API", f.v3Flags)
	f.group("Comparing the members' data", f.compareFlags)
	f.group("Finding damaged files", f.scrubFlags)
	f.group("Proxy", f.proxyFlags)
	f.group("Unsafe", func(s *flag.FlagSet) {
		s.BoolVar(&f.cfg.ForceNewCluster, "force-new-cluster", false, "Remove all other members and continue alone with this member's data.")
	})
	f.group("Of etcd 0.4", f.addressFlags)
	f.group("General", func(s *flag.FlagSet) {
		s.BoolVar(&f.version, "version", false, "Print the version and exit.")
		s.String("config-file", "",
			"YAML `file` with further settings, under etcd's key names. Flags and environment variables override it.")
	})
	f.ignoredGroup("Flags of etcd 0.4, accepted and ignored", goneFlags, nil)
	f.ignoredGroup("Flags of etcd 3.x, accepted and ignored", foreignSwitches, foreignFlags)
	f.ignoredGroup("Of etcd 3.6's discovery, ignored; a new member does not start alone with a token or endpoints", discoverySwitches, discoveryValues)
	return f
}

func (f *flags) group(title string, define func(*flag.FlagSet)) {
	set := flag.NewFlagSet(title, flag.ContinueOnError)
	define(set)
	set.VisitAll(func(fl *flag.Flag) {
		f.all.Var(&setting{Value: fl.Value, name: fl.Name, flags: f}, fl.Name, fl.Usage)
	})
	f.groups = append(f.groups, group{title: title, set: set})
}

func (f *flags) memberFlags(s *flag.FlagSet) {
	s.StringVar(&f.name, "name", defaultName, "This member's `name`, as it appears in --initial-cluster.")
	s.StringVar(&f.dataDir, "data-dir", "", "Data `directory`, created if missing. Default: NAME.etcd in the working directory.")
	s.StringVar(&f.walDir, "wal-dir", "",
		"Separate `directory` for the write-ahead log. Default: member/wal in the data directory.")
	s.Uint64Var(&f.cfg.SnapshotCount, "snapshot-count", 0,
		"Number of applied log `entries` between two snapshots. 0: the size of the log decides when a "+
			"snapshot is taken.")
	s.UintVar(&f.maxSnapshots, "max-snapshots", keptFiles, "Number of snapshot `files` to keep. 0: keep all.")
	s.UintVar(&f.maxWALs, "max-wals", keptFiles, "Number of write-ahead log `files` to keep. 0: keep all.")
	s.IntVar(&f.cfg.EventHistory, "event-history", MinEventHistory,
		"Number of past `events` to keep for v2 watches. The lowest value allowed is 1000. Fewer events are "+
			"kept if they exceed --event-history-bytes.")
	s.BoolVar(&f.cfg.QuietWatches, "quiet-watches", false,
		"Let a v2 watch from before the event history wait if nothing has happened to its keys since, instead "+
			"of responding with error 401 as etcd does. A watch with waitTimeout always does so. "+
			"A program that reads its keys again only after that error can then keep wrong values.")
	s.Var(&f.ttlGrace, "ttl-grace",
		"`Milliseconds` after an election or a restart during which no key expires, so that clients can "+
			"refresh their TTLs. Default: the election timeout.")
	f.heartbeat, f.election = 100, 1000
	s.Var(&f.heartbeat, "heartbeat-interval", "`Milliseconds` between two heartbeats of the leader.")
	s.Var(&f.election, "election-timeout",
		"`Milliseconds` without a heartbeat before a member starts an election. Must be at least 5 times "+
			"--heartbeat-interval.")
	f.listenPeer = urlList{texts: SplitList(defaultPeerURLs), port: "2380"}
	s.Var(&f.listenPeer, "listen-peer-urls", "`URLs` to listen on for other members.")
	f.listenClient = urlList{texts: SplitList(defaultClientURLs), port: "2379", files: true}
	s.Var(&f.listenClient, "listen-client-urls",
		"`URLs` to listen on for clients. unix://FILE is a unix socket, and unixs://FILE is a unix socket "+
			"with TLS. Only the user who runs the server can connect to a socket, unless you chmod it.")
	f.listenFlags(s)
}

func (f *flags) clusterFlags(s *flag.FlagSet) {
	s.BoolVar(&f.cfg.Repair, "repair", false,
		"If this member's data is damaged or lost, replace it with a copy from the cluster. Default: false, "+
			"but true with --init or --join.")
	f.advertiseClient = urlList{texts: SplitList(defaultClientURLs), port: "2379", files: true}
	s.Var(&f.advertiseClient, "advertise-client-urls",
		"`URLs` at which clients reach this member. Default: the URLs of --listen-client-urls.")
	f.advertisePeer = urlList{texts: SplitList(defaultPeerURLs), port: "2380"}
	s.Var(&f.advertisePeer, "initial-advertise-peer-urls",
		"`URLs` at which other members reach this member. Default: the URLs of --listen-peer-urls.")
	s.StringVar(&f.initialCluster, "initial-cluster", defaultCluster,
		"The initial `members` of the cluster, as name=URL,name=URL. Ignored once the member has data. "+
			"Default: only this member.")
	f.clusterState = choice{value: "new", of: []string{"new", "existing"}}
	s.Var(&f.clusterState, "initial-cluster-state",
		"Initial `state` of the cluster: new bootstraps a cluster, and existing joins a running cluster. "+
			"Ignored once the member has data.")
	s.StringVar(&f.cfg.Token, "initial-cluster-token", "etcd-cluster",
		"`Text` from which the cluster ID and the member IDs are derived. Give each cluster a different text.")
	s.BoolVar(&f.cfg.StrictReconfig, "strict-reconfig-check", false,
		"Refuse to add or remove a member if the members that have run at least once would not be a majority "+
			"after the change. Growing from one member to two is allowed. The flag has no effect with --init or "+
			"--join. Even without this flag, Pando refuses a removal that would leave too few reachable voters "+
			"for a quorum.")
}

func (f *flags) discoveryFlags(s *flag.FlagSet) {
	s.StringVar(&f.cfg.Discovery.URL, "discovery", "", "Discovery `URL` of the cluster, including its token.")
	f.discoveryFallback = choice{value: "proxy", of: []string{"exit", "proxy"}}
	s.Var(&f.discoveryFallback, "discovery-fallback",
		"`What` to do if discovery finds that the cluster already has all its members: proxy (run as a proxy) or exit.")
	s.StringVar(&f.cfg.Discovery.Proxy, "discovery-proxy", "", "HTTP proxy `URL` for requests to the discovery service.")
	s.StringVar(&f.cfg.Discovery.SRV, "discovery-srv", "", "DNS `domain` whose SRV records name the members.")
	s.StringVar(&f.cfg.Discovery.SRVName, "discovery-srv-name", "", "`Suffix` of the service name in --discovery-srv queries.")
}

func (f *flags) logFlags(s *flag.FlagSet) {
	s.BoolVar(&f.debug, "debug", false, "Log at level debug.")
	s.Var((*level)(&f.cfg.LogLevel), "log-level", "Lowest `level` logged: debug, info, warn, error, panic or fatal.")
	f.logFormat = choice{value: "console", of: []string{"console", "json"}}
	s.Var(&f.logFormat, "log-format", "Log `format`: console (plain text) or json.")
	f.outputFlags(s)
	s.String("log-package-levels", "",
		"Log levels for individual packages, as a list of `package=LEVEL,...` pairs. The packages have etcd's "+
			"names: etcdserver, etcdhttp, raft and rafthttp.")
	f.slowRequest = 1000
	s.Var(&f.slowRequest, "slow-request",
		"Log each request that takes longer than this many `milliseconds`, with a breakdown of its time. "+
			"Watches are not logged. 0: log no slow requests.")
	s.BoolVar(&f.cfg.EnablePprof, "enable-pprof", false, "Serve Go profiles at /debug/pprof on the client port.")
}

func (f *flags) webFlags(s *flag.FlagSet) {
	s.Var((*origins)(&f.cfg.CORS), "cors", "`Origins` that browsers may send requests from. * allows all origins.")
	s.Var((*hosts)(&f.cfg.Hosts), "host-whitelist",
		"The `hosts` by which clients may address this server over plain HTTP, as a protection against DNS "+
			"rebinding. On the client port, a request for any other name or IP address gets status 421, even a "+
			"health check. * allows all hosts. Without this flag, Pando checks only requests from browsers, and "+
			"only if a port has its default listen URLs, or all client URLs are on loopback. Browsers may then "+
			"use IP addresses and the server's own names.")
	s.BoolVar(&f.cfg.RemoteBackups, "remote-backups", false,
		"While authentication is off, let other machines run pando backup. Their v3 snapshots then have "+
			"the v2 keys even if the v2 API is closed to them.")
	f.selfFlags(s)
	f.ui = choice{value: "on", of: []string{"off", "readonly", "on"}}
	s.Var(&f.ui, "ui",
		"`What` the web page at /ui/ allows: on (view and edit), readonly (view only) or off (no page).")
}

func (f *flags) addressFlags(s *flag.FlagSet) {
	s.Var(&f.addr, "addr", "`IP:port` to advertise to clients. Deprecated: use --advertise-client-urls.")
	s.Var(&f.bindAddr, "bind-addr", "`IP:port` to listen on for clients. Deprecated: use --listen-client-urls.")
	s.Var(&f.peerAddr, "peer-addr",
		"`IP:port` to advertise to other members. Deprecated: use --initial-advertise-peer-urls.")
	s.Var(&f.peerBindAddr, "peer-bind-addr",
		"`IP:port` to listen on for other members. Deprecated: use --listen-peer-urls.")
	for _, name := range []string{"peers", "peers-file"} {
		s.Func(name, "No longer supported: use --initial-cluster.", func(string) error {
			//lint:ignore ST1005 etcd's own text
			return fmt.Errorf("flag %q is no longer supported.", "-"+name)
		})
	}
}

// parse reads the command line, then the environment, then the configuration file. What ends the program at once is an *ExitError.
func (f *flags) parse(args, environ []string) error {
	args = f.oneWord(args)
	f.acceptFuture(args)
	err := f.all.Parse(args)
	f.all.Visit(func(fl *flag.Flag) {
		if !isBlank(fl.Value) {
			f.from[fl.Name] = "--" + fl.Name
		}
	})
	switch {
	case errors.Is(err, flag.ErrHelp):
		return &ExitError{Code: 0, Usage: true, Stdout: f.help()}
	case err != nil:
		return &ExitError{Code: 2, Usage: true, Stderr: f.explain(err) + "\n"}
	case f.all.NArg() > 0:
		return f.strayWord(f.all.Arg(0))
	case f.version:
		return &ExitError{Code: 0, Stdout: versionText()}
	}
	if err := f.parseEnvironment(environ); err != nil {
		return err
	}
	if err := f.parseFile(); err != nil {
		return err
	}
	return f.chooseDataDir()
}

// oneWord joins a flag and its value by = where they came as one word with a blank in it, as in the list of arguments of a
// container: ["--name one"]. No flag has a blank in its name.
func (f *flags) oneWord(args []string) []string {
	args = slices.Clone(args)
	for i, arg := range args {
		name, value, blank := strings.Cut(arg, " ")
		if bare := strings.TrimLeft(name, "-"); blank && bare != name && f.all.Lookup(bare) != nil {
			args[i] = name + "=" + strings.TrimSpace(value)
		}
	}
	return args
}

// explain is what package flag says about the command line, without passwords and with a hint at a flag that was misspelt.
func (f *flags) explain(err error) string {
	text := Redacted(err.Error())
	if word, unknown := strings.CutPrefix(text, "flag provided but not defined: "); unknown {
		hint := f.didYouMean(word, flagSpelling)
		if hint == "" && Distance(strings.TrimLeft(word, "-"), "help") == 1 { // which is no flag of the table
			hint = "; did you mean --help?"
		}
		text += hint
	}
	return text
}

// strayWord refuses a word that is neither a flag nor the value of one.
func (f *flags) strayWord(word string) error {
	hint := f.didYouMean(word, flagSpelling)
	if instead, missing := missingCommands[word]; missing {
		hint = ". " + instead
	}
	if on := switchText(word); on == "true" || on == "false" {
		hint = "; a boolean flag takes its value after =, as in --debug=" + on
	}
	return contradiction("'%s' is not a valid flag%s", Redacted(word), hint)
}

// given reports whether the flag was set, on the command line or in the environment, to whatever value.
func (f *flags) given(name string) bool { return f.from[name] != "" }

// newerSpelling is the value of a flag if that was given, and otherwise that of its old name.
func newerSpelling[T any](f *flags, name string, value, old T) T {
	if f.given(name) {
		return value
	}
	return old
}

func (f *flags) value(name string) string { return f.all.Lookup(name).Value.String() }

func (f *flags) warn(format string, args ...any) {
	f.notes = append(f.notes, Note{zapcore.WarnLevel, fmt.Sprintf(format, args...)})
}

func (f *flags) info(format string, args ...any) {
	f.notes = append(f.notes, Note{zapcore.InfoLevel, fmt.Sprintf(format, args...)})
}
