package config

import (
	"cmp"
	"errors"
	"flag"
	"math"
	"strconv"
	"strings"
	"time"

	"pando/config/duration"
)

// V3 are the settings of etcd's v3 API. Without EnableV3 they mean nothing.
type V3 struct {
	EnableV3     bool
	V3ByDefault  bool  // nobody asked for it, so nothing about it may keep the server from starting
	RequestBytes int   // of one request
	TxnOps       int   // comparisons or operations of one transaction
	QuotaBytes   int64 // of the database that may be in use; 0: no limit

	// KeepTime and KeepRevisions say how much history automatic compaction leaves. At most one is set; without any, everything is kept.
	KeepTime      time.Duration
	KeepRevisions int64
	KeepByDefault bool // no flag has asked for it

	LeaseCheckpoints bool // the time that leases have left outlasts their leader

	ProgressInterval time.Duration // between two answers to a watch that say that nothing has happened

	MinPing                   time.Duration // between two pings of a client; 0: as gRPC has it
	PingInterval, PingTimeout time.Duration // of pings to clients; 0: none

	AuthToken    string // simple, or jwt and its options, as etcd's auth.NewTokenProvider reads it
	AuthTokenTTL time.Duration
	BcryptCost   int
}

// v3Flags are the values of the flags, as given. The experimental ones count where the others are not given.
type v3Flags struct {
	enable                                 bool
	requestBytes, txnOps, tokenTTL, bcrypt uint
	quota                                  int64
	compaction                             choice
	retention, oldRetention                retention
	progress, oldProgress                  goTime
	minPing, pingInterval, pingTimeout     goTime
	token                                  string
}

const (
	defaultQuota = 2 << 30
	// largeQuota and largeRequest are from where on etcd warns. A larger request would not fit into the log.
	largeQuota     = 8 << 30
	largeRequest   = 10 << 20
	defaultRequest = 1536 << 10
	defaultTxnOps  = 128
	// minProgress and defaultProgress, which 0 stands for, are etcd's.
	minProgress, defaultProgress = 100 * time.Millisecond, 10 * time.Minute
	// defaultBcrypt, minBcrypt and maxBcrypt are package bcrypt's.
	defaultBcrypt, minBcrypt, maxBcrypt = 10, 4, 31
)

func (f *flags) v3Flags(s *flag.FlagSet) {
	v := &f.v3
	s.BoolVar(&v.enable, "enable-v3", true,
		"Serve etcd's v3 API. A cluster that comes from etcd 2.3 needs this flag explicitly, and cannot go back after the first v3 write.")
	apiFlags(s)
	sizeVar(s, &v.requestBytes, "max-request-bytes", defaultRequest, inBytes,
		"Maximum size of one v3 request, in `bytes`. Larger requests are refused. You can raise this limit to 10 MiB.")
	s.UintVar(&v.txnOps, "max-txn-ops", defaultTxnOps,
		"Maximum number of `operations` in one transaction. This limit also applies to the transactions that "+
			"Pando adds to the v2 API.")
	sizeVar(s, &v.quota, "quota-backend-bytes", 0, inBytes,
		"Quota of the v3 database, in `bytes`. Only space in use counts, not the size of the file. Above the "+
			"quota, puts are refused. 0: 2 GiB. Negative: no quota.")
	v.compaction = choice{value: "periodic", of: []string{"periodic", "revision"}}
	s.Var(&v.compaction, "auto-compaction-mode",
		"`What` the value of --auto-compaction-retention means: periodic (a time) or revision (a number of revisions).")
	v.retention, v.oldRetention = "1h", "1h"
	s.Var(&v.retention, "auto-compaction-retention",
		"How much v3 `history` to keep, such as 30m or 1h. A bare number means hours in periodic mode, and "+
			"revisions in revision mode. 0: keep all, as etcd does. Unset: small databases keep all, and nearly full ones keep less.")
	s.Var(&v.oldRetention, "experimental-auto-compaction-retention", "The old name of --auto-compaction-retention.")
	v.progress, v.oldProgress = 600_000, 600_000
	s.Var(&v.progress, "watch-progress-notify-interval",
		"`Time` between progress notifications on an idle watch, if the watch has requested them.")
	s.Var(&v.oldProgress, "experimental-watch-progress-notify-interval", "The old name of --watch-progress-notify-interval.")
	v.minPing, v.pingInterval, v.pingTimeout = 5_000, 7_200_000, 20_000
	s.Var(&v.minPing, "grpc-keepalive-min-time",
		"Minimum `time` between two pings from a client. A client that pings more often is disconnected. On a "+
			"TLS port that serves both gRPC and HTTP, this minimum is enforced only if you set the flag explicitly.")
	s.Var(&v.pingInterval, "grpc-keepalive-interval",
		"`Time` after which the server pings an idle client. 0: send no pings.")
	s.Var(&v.pingTimeout, "grpc-keepalive-timeout",
		"`Time` that the server waits for the response to a ping before it closes the connection. 0: send no pings.")
	s.StringVar(&v.token, "auth-token", "simple",
		"`Kind` of authentication token that users get: simple, or jwt with its options, as in "+
			"jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE,ttl=10m.")
	v.tokenTTL = 300
	s.Var((*seconds)(&v.tokenTTL), "auth-token-ttl", "`Seconds` for which an unused simple token stays valid.")
	s.UintVar(&v.bcrypt, "bcrypt-cost", defaultBcrypt,
		"The bcrypt `cost` of v3 password hashes, from 4 to 31. Adding 1 doubles the time that hashing takes.")
}

// v3Config checks the settings against each other. Without --enable-v3 they do nothing, so nothing is said about them.
func (f *flags) v3Config() (V3, error) {
	v := &f.v3
	c := V3{
		EnableV3:     v.enable,
		V3ByDefault:  v.enable && !f.given("enable-v3") && !f.cfg.SelfManaged(),
		RequestBytes: int(min(cmp.Or(v.requestBytes, defaultRequest), largeRequest)),
		TxnOps:       int(min(cmp.Or(v.txnOps, defaultTxnOps), math.MaxInt32)),
		QuotaBytes:   max(cmp.Or(v.quota, defaultQuota), 0),
		MinPing:      v.minPing.duration(), PingInterval: v.pingInterval.duration(), PingTimeout: v.pingTimeout.duration(),
		AuthToken: v.token, AuthTokenTTL: time.Duration(min(cmp.Or(v.tokenTTL, 300), math.MaxInt32)) * time.Second,
		LeaseCheckpoints: f.leaseCheckpoints(),
		BcryptCost:       int(min(v.bcrypt, maxBcrypt+1)),
	}
	progress := newerSpelling(f, "watch-progress-notify-interval", v.progress, v.oldProgress)
	c.ProgressInterval = max(cmp.Or(progress.duration(), defaultProgress), minProgress)
	f.keep(&c)
	if c.BcryptCost < minBcrypt || c.BcryptCost > maxBcrypt {
		c.BcryptCost = defaultBcrypt
	}
	if !v.enable {
		return c, nil
	}
	f.warnV3(&c)
	err := checkToken(v.token)
	if err != nil && c.V3ByDefault {
		f.warn("%s is not used, and users of the v3 API get simple tokens: %v", f.from["auth-token"], err)
		c.AuthToken, err = "simple", nil
	}
	return c, err
}

// warnV3 says where a value is not used as it was given, and where etcd warns, too.
func (f *flags) warnV3(c *V3) {
	if f.v3.requestBytes > largeRequest {
		f.warn("%s: %d is the maximum, and is used", f.from["max-request-bytes"], largeRequest)
	}
	if c.QuotaBytes > largeQuota {
		f.warn("%s: more than 8 GiB make starts, snapshots and defragmentation slow", f.from["quota-backend-bytes"])
	}
	if f.v3.bcrypt != uint(c.BcryptCost) {
		f.warn("%s: the cost has to be from %d to %d; %d is used", f.from["bcrypt-cost"], minBcrypt, maxBcrypt, defaultBcrypt)
	}
}

// keep says how much history there is to be.
func (f *flags) keep(c *V3) {
	text := newerSpelling(f, "auto-compaction-retention", f.v3.retention, f.v3.oldRetention)
	c.KeepByDefault = !f.given("auto-compaction-retention") && !f.given("experimental-auto-compaction-retention")
	n, t := text.read()
	switch {
	case t > 0: // in the mode revision, etcd would take the nanoseconds for a number of revisions
		c.KeepTime = t
	case f.v3.compaction.value == "revision":
		c.KeepRevisions = n
	default:
		c.KeepTime = time.Duration(min(n, maxHours)) * time.Hour
	}
}

const maxHours = math.MaxInt64 / int64(time.Hour)

// retention is the flag.Value of --auto-compaction-retention: a number of hours or of revisions, or a time.
type retention string

func (r *retention) String() string { return string(*r) }

func (r *retention) Set(text string) error {
	text = numberText(text)
	_, notNumber := strconv.ParseUint(text, 10, 63)
	d, notTime := duration.Parse(text, duration.NoUnit)
	if notNumber != nil && (notTime != nil || d < 0) {
		return errors.New("must be a time such as 1h or 30m, or a number: of hours, or of revisions with --auto-compaction-mode=revision")
	}
	*r = retention(text)
	return nil
}

// read returns a number or a time; Set has checked the text.
func (r retention) read() (int64, time.Duration) {
	if n, err := strconv.ParseInt(string(r), 10, 64); err == nil {
		return n, 0
	}
	d, _ := duration.Parse(string(r), duration.NoUnit)
	return 0, d
}

// goTime is the flag.Value of a time of etcd 3. Its configuration file has nanoseconds, without a unit. Numbers that are small enough
// to be milliseconds, as everywhere else here, are taken for that.
type goTime milliseconds

// nanoseconds is from where on a number is one of nanoseconds: a tenth of a second of them, or more than a day in milliseconds.
const nanoseconds = 100_000_000

func (t *goTime) String() string { return (time.Duration(*t) * time.Millisecond).String() }

func (t *goTime) Set(text string) error {
	err := (*milliseconds)(t).Set(text)
	if _, notNumber := strconv.ParseUint(numberText(text), 0, strconv.IntSize); notNumber == nil && *t >= nanoseconds {
		*t /= 1_000_000
	}
	*t = min(*t, math.MaxInt32)
	return err
}

func (t goTime) duration() time.Duration { return milliseconds(t).duration() }

// checkToken holds the value of --auth-token to etcd's rules. Its messages do not repeat it, as it may be a secret by mistake. The files that it names are read by whoever uses them.
func checkToken(text string) error {
	kind, all, _ := strings.Cut(text, ",")
	options := map[string]bool{}
	for option := range strings.FieldsFuncSeq(all, func(r rune) bool { return r == ',' }) {
		name, value, ok := strings.Cut(option, "=")
		if !ok || options[name] || strings.Contains(value, "=") {
			return contradiction("-auth-token: each option has to be name=value, and each name may appear only once")
		}
		options[name] = value != ""
	}
	switch {
	case kind != "" && kind != "simple" && kind != "jwt":
		return contradiction("-auth-token must be simple, or jwt with its options")
	case kind == "jwt" && !options["sign-method"]:
		return contradiction("-auth-token: jwt needs a sign-method, as in jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE")
	}
	return nil
}
