package httpapi

import (
	"cmp"
	stdlog "log"
	"net/http"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/network/httpconn"
)

// bodyBudget bounds the memory of all bodies that are longer than a chunk.
const bodyBudget = 64 << 20

// DefaultLimits returns limits that no known client of etcd comes near.
func DefaultLimits() config.Limits {
	return config.Limits{
		HeaderBytes:   1 << 20,
		HeaderTimeout: 30 * time.Second,
		IdleTimeout:   time.Hour, // etcd waits for ever; the pools of clients cope with this
		BodyBytes:     10 << 20,
		Streams:       100, // the least that RFC 9113 recommends
	}
}

// NewHTTPServer returns a server for a listener of either port, with the limits that apply before a
// handler runs. It speaks HTTP/1, as etcd 2.3 does, and HTTP/2 with clients that ask for it in the
// TLS handshake. It never ends a watch: once it has read a request, nothing has a deadline but the
// body of a long listing, and writes to an HTTP/2 client that reads nothing. Errors of connections
// are logged at debug level, because clients cause them. A handler's panic is logged as an error.
func NewHTTPServer(h http.Handler, log *zap.Logger, l config.Limits) *http.Server {
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	protocols.SetHTTP2(true)
	return &http.Server{
		Handler:                      guardConnections(h),
		ConnContext:                  rememberConn,
		ConnState:                    followState,
		DisableGeneralOptionsHandler: true, // "OPTIONS *" gets its CORS headers too
		ReadHeaderTimeout:            l.HeaderTimeout,
		IdleTimeout:                  l.IdleTimeout,
		MaxHeaderBytes:               l.HeaderBytes,
		Protocols:                    protocols,
		ErrorLog:                     stdlog.New(errorLog{cmp.Or(log, zap.NewNop())}, "", 0),
		HTTP2: &http.HTTP2Config{
			// A client that does not read holds about 13 KB for each refused request, outside the
			// budget. Only the number of streams bounds that memory.
			MaxConcurrentStreams: l.Streams, WriteByteTimeout: httpconn.MaxSavedTimeouts * httpconn.PaceTimeout,
			MaxReadFrameSize: 16 << 10, // a proxy keeps a buffer of this size for each open gRPC stream
			// No budget counts what has arrived and is not read yet.
			MaxReceiveBufferPerConnection: 256 << 10, MaxReceiveBufferPerStream: 256 << 10,
		},
	}
}
