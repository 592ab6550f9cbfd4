package config

import (
	"flag"
	"math"
	"syscall"
	"time"
)

// Limits are what clients may have, and how long things may take. Connections and RequestTimeout are 0 if nobody asked.
type Limits struct {
	Connections    int           // to the client port
	Watchers       int64         // of all connections
	Streams        int           // requests under way on a connection of HTTP/2
	RPCStreams     int           // and on one of gRPC
	HeaderBytes    int           // of a request's head; net/http grants 4 KiB more
	BodyBytes      int64         // of a v2 write
	HeaderTimeout  time.Duration // from a head's first byte; for a connection's first head, from the accept
	IdleTimeout    time.Duration // between two requests on a connection
	RequestTimeout time.Duration // of a write, a quorum read or a membership change
	Memory         int64         // bytes of the process, near which the garbage collector does all it can; 0: what GOMEMLIMIT says
	ClientMemory   int64         // bytes of requests and answers of all clients; 0: chosen by the server
	AllStreams     int64         // of all connections; 0: chosen by the server
	QuotaV2        int64         // bytes of the v2 keys; 0: chosen by the server; negative: any
	EventBytes     int64         // of the event history; likewise
}

// limitFlags are the values of the flags, as given.
type limitFlags struct {
	connections, watchers, streams, headerBytes, bodyBytes uint
	headerTimeout, idleTimeout, requestTimeout             milliseconds
	allStreams                                             uint
	memory, clientMemory                                   uint // MiB
	quotaV2, eventBytes                                    int64
}

func (f *flags) limitFlags(s *flag.FlagSet) {
	l := &f.limits
	s.UintVar(&l.connections, "max-connections", 0,
		"Maximum number of `connections` to the client port. Further connections get status 503. 0: as many "+
			"as the open-file limit allows.")
	s.UintVar(&l.watchers, "max-watchers", 100_000,
		"Maximum number of `watches`, counted over all clients and both APIs. Further watches are refused.")
	s.UintVar(&l.allStreams, "max-streams", 0,
		"Maximum number of open gRPC, JSON gateway and HTTP/2 `requests`, counted over all connections. "+
			"Further requests are refused. 0: eight for each MiB of the memory limit.")
	sizeVar(s, &l.clientMemory, "max-client-memory", 0, inMiB,
		"`MiB` of memory for the large requests and unread responses of all clients together. Requests that "+
			"need more are refused. 0: the larger of 256 MiB and four times the size of the v3 database, capped "+
			"at a quarter of the memory limit.")
	s.UintVar(&l.streams, "max-concurrent-streams", 100,
		"Maximum number of open `requests` on one HTTP/2 or gRPC connection, including watches. Further "+
			"requests wait. Default: 10000, or 100 if the v3 API is off.")
	sizeVar(s, &l.headerBytes, "max-header-bytes", 1<<20, inBytes,
		"Maximum size of a request line and its headers, in `bytes`. A larger request gets status 431.")
	sizeVar(s, &l.bodyBytes, "max-body-bytes", 10<<20, inBytes,
		"Maximum size of the body of a v2 write, in `bytes`. A larger request gets status 400 with "+
			"errorCode 210.")
	l.headerTimeout, l.idleTimeout = 30_000, 3_600_000
	s.Var(&l.headerTimeout, "header-timeout",
		"`Milliseconds` that a client may take to send the request line and headers.")
	s.Var(&l.idleTimeout, "idle-timeout", "`Milliseconds` after which an idle connection is closed.")
	s.Var(&l.requestTimeout, "request-timeout",
		"`Milliseconds` that a write or a quorum read may take. 0: 5000 plus twice the election timeout.")
	sizeVar(s, &l.quotaV2, "quota-v2-bytes", 0, inBytes,
		"`Bytes` of memory that the v2 keys may use. A write that would exceed this quota gets status 403 "+
			"with errorCode 111. 0: three eighths of the memory limit, or up to half of a very small limit. "+
			"Negative: no quota.")
	sizeVar(s, &l.eventBytes, "event-history-bytes", 0, inBytes,
		"Maximum total size of the past events kept for v2 watches, in `bytes`. The oldest events are dropped "+
			"first. 0: an eighth of the memory limit or a sixteenth of the log's disk, whichever is less, but at least "+
			"16 MiB; down to a quarter of that while the keys fill the memory. Negative: no limit.")
	sizeVar(s, &l.memory, "memory-limit", 0, inMiB,
		"Soft memory limit of the process, in `MiB`. The garbage collector works harder as the process nears "+
			"this limit. The v3 keys may take at most half of it. "+
			"0: use GOMEMLIMIT if it is set, and otherwise most of the machine's or container's memory.")
}

// rpcStreams is how many requests an unattended server lets one connection of gRPC have under way. Some clients open a stream
// for each watch, all on one connection.
const rpcStreams = 10_000

const (
	// minHeaderBytes leaves room for the headers of any client.
	minHeaderBytes = 4096
	// maxHeaderBytes and maxBodyBytes leave a request within the memory that all share.
	maxHeaderBytes = 2 << 20
	maxBodyBytes   = 32 << 20
)

// limit is the value of a flag and what it may be.
type limit struct {
	name     string
	value    *uint
	min, max uint
}

func (l *limitFlags) all() []limit {
	return []limit{
		{"max-connections", &l.connections, 0, math.MaxInt32},
		{"max-watchers", &l.watchers, 1, math.MaxInt32},
		{"max-concurrent-streams", &l.streams, 1, math.MaxInt32},
		{"max-streams", &l.allStreams, 0, math.MaxInt32},
		{"max-client-memory", &l.clientMemory, 0, math.MaxInt32},
		{"max-header-bytes", &l.headerBytes, minHeaderBytes, maxHeaderBytes},
		{"max-body-bytes", &l.bodyBytes, 1, maxBodyBytes},
		{"header-timeout", (*uint)(&l.headerTimeout), 1, math.MaxInt32},
		{"idle-timeout", (*uint)(&l.idleTimeout), 1, math.MaxInt32},
		{"request-timeout", (*uint)(&l.requestTimeout), 0, math.MaxInt32},
		{"memory-limit", &l.memory, 0, math.MaxInt32},
	}
}

// noLimit and every greater number is how people, and etcd's own defaults, write that there is no limit.
const noLimit = math.MaxInt32

// readNoLimits turns such numbers into the most that is possible, or into the 0 that means all. --memory-limit is left out: a
// number like that is one of bytes, where MiB are asked for.
func (f *flags) readNoLimits() {
	for _, l := range f.limits.all() {
		if *l.value < noLimit || l.name == "memory-limit" {
			continue
		}
		if l.max < noLimit {
			f.warn("%s: there is always a limit; %d is the maximum, and is used", f.from[l.name], l.max)
		}
		*l.value = l.max
	}
	for _, kept := range []*uint{&f.maxSnapshots, &f.maxWALs} {
		if *kept >= noLimit {
			*kept = 0
		}
	}
}

func (l *limitFlags) check() error {
	for _, l := range l.all() {
		if *l.value < l.min || *l.value > l.max {
			return contradiction("-%s[%d] must be from %d to %d", l.name, *l.value, l.min, l.max)
		}
	}
	return nil
}

func (l *limitFlags) limits() Limits {
	return Limits{
		Connections: int(l.connections), Watchers: int64(l.watchers), Streams: int(l.streams), RPCStreams: int(l.streams),
		HeaderBytes: int(l.headerBytes), BodyBytes: int64(l.bodyBytes),
		HeaderTimeout: l.headerTimeout.duration(), IdleTimeout: l.idleTimeout.duration(), RequestTimeout: l.requestTimeout.duration(),
		Memory: int64(l.memory) << 20, ClientMemory: int64(l.clientMemory) << 20, AllStreams: int64(l.allStreams),
		QuotaV2: l.quotaV2, EventBytes: l.eventBytes,
	}
}

const (
	// minFiles is the limit of open files below which the reference does not start (docs/dev/spec/server.md,
	// section 2).
	minFiles = 150
	// reservedFiles are the file descriptors that a member keeps for its own files, its peers and those that it turns away, if
	// that leaves fewFiles for clients.
	reservedFiles = 250
	fewFiles      = 20
)

// CheckFDLimit reads the process's limit of open files and returns how many client connections that leaves room for.
// A limit that leaves none is an *ExitError. Call it before listening.
func CheckFDLimit() (connections int, err error) {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return 0, refuse("cannot read the file descriptor limit: %v", err)
	}
	return connectionsWithin(uint64(limit.Cur)) // signed on FreeBSD
}

func connectionsWithin(limit uint64) (int, error) {
	if limit <= minFiles {
		return 0, refuse("file descriptor limit[%d] of etcd process is too low, and should be set higher than %d to run properly", limit, minFiles)
	}
	n := int(min(limit, math.MaxInt32))
	return max(n-reservedFiles, min(n-minFiles, fewFiles)), nil
}
