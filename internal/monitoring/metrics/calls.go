package metrics

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
)

// call is what is known of one gRPC method.
type call struct {
	name    string
	labels  [3]string // kind, service and method, as etcd's metrics have them
	started atomic.Uint64
	took    latency
	codes   [codes.Unauthenticated + 1]atomic.Uint64
	// sent and received count the messages of streams.
	sent, received atomic.Uint64
}

func (c *call) ended(code codes.Code, took time.Duration) {
	if int(code) >= len(c.codes) {
		code = codes.Unknown
	}
	c.codes[code].Add(1)
	c.took.observe(took)
}

// calls are all methods.
type calls struct {
	mu             sync.Mutex
	all            []*call
	sent, received atomic.Uint64
	// clients counts unary calls and streams by the minor version of etcd 3 that a client names.
	// The last of each is for all others.
	clients [2][minors + 1]atomic.Uint64
}

// minors bounds the versions that clients can put into a label.
const minors = 16

// Method implements v3.Observer, as Sent and Received do.
func (m *Metrics) Method(name, kind string) (began func(), ended func(code codes.Code, took time.Duration)) {
	service, method, _ := strings.Cut(strings.TrimPrefix(name, "/"), "/")
	c := &call{name: name, labels: [3]string{kind, service, method}}
	m.calls.mu.Lock()
	defer m.calls.mu.Unlock()
	m.calls.all = append(m.calls.all, c)
	return func() { c.started.Add(1) }, c.ended
}

// Messages implements v3.Observer, as Called does.
func (m *Metrics) Messages(name string) (received, sent func()) {
	m.calls.mu.Lock()
	defer m.calls.mu.Unlock()
	c := m.calls.all[slices.IndexFunc(m.calls.all, func(c *call) bool { return c.name == name })]
	return func() { c.received.Add(1) }, func() { c.sent.Add(1) }
}

// Called counts a call by the version of the API that its client names.
func (m *Metrics) Called(stream bool, version string) {
	minor := minors
	if text, ok := strings.CutPrefix(version, "3."); ok {
		if n, err := strconv.ParseUint(text, 10, 8); err == nil {
			minor = min(int(n), minors)
		}
	}
	m.calls.clients[int(number(stream))][minor].Add(1)
}

// Sent counts bytes of gRPC messages.
func (m *Metrics) Sent(bytes int) { m.calls.sent.Add(uint64(bytes)) }

// Received counts them the other way.
func (m *Metrics) Received(bytes int) { m.calls.received.Add(uint64(bytes)) }

var (
	callLabels   = []string{"grpc_type", "grpc_service", "grpc_method"}
	callsStarted = describe("grpc_server_started_total", "Calls of gRPC methods that began.", callLabels...)
	callsHandled = describe("grpc_server_handled_total", "Calls that ended, with their outcome.", append([]string{"grpc_code"}, callLabels...)...)
	callsTook    = describe("grpc_server_handling_seconds", "Time of calls that ended. That of a stream is how long it was open.", callLabels...)
	grpcSent     = describe("etcd_network_client_grpc_sent_bytes_total", "Bytes of gRPC messages to clients.")
	grpcReceived = describe("etcd_network_client_grpc_received_bytes_total", "Bytes of gRPC messages from clients.")
	messagesIn   = describe("grpc_server_msg_received_total", "gRPC messages from clients.", callLabels...)
	messagesOut  = describe("grpc_server_msg_sent_total", "gRPC messages to clients.", callLabels...)
	byClient     = describe("etcd_server_client_requests_total", "Calls by the version of the API that their client names.", "type", "client_api_version")
	promoted     = describe("etcd_server_learner_promote_successes", "Requests to promote a learner that succeeded here.")
	notPromoted  = describe("etcd_server_learner_promote_failures", "Requests to promote a learner that failed here.", "Reason")
)

// collect shows a method from the beginning, a failure once there was one.
func (s *calls) collect(to samples) {
	s.mu.Lock()
	defer s.mu.Unlock()
	to.counter(grpcSent, s.sent.Load())
	to.counter(grpcReceived, s.received.Load())
	for _, m := range s.all {
		labels := m.labels[:]
		to.counter(callsStarted, m.started.Load(), labels...)
		for code := range m.codes {
			if n := m.codes[code].Load(); n > 0 || code == int(codes.OK) {
				to.counter(callsHandled, n, append([]string{codes.Code(code).String()}, labels...)...)
			}
		}
		to.latency(callsTook, &m.took, 0, labels...)
		m.collectMessages(to)
		if m.labels[2] == "MemberPromote" {
			m.collectPromotions(to)
		}
	}
	s.collectClients(to)
}

// collectMessages counts nothing twice: a unary call is one request, and one answer if it succeeds.
func (c *call) collectMessages(to samples) {
	received, sent := c.received.Load(), c.sent.Load()
	if c.labels[0] == "unary" {
		received, sent = c.started.Load(), c.codes[codes.OK].Load()
	}
	to.counter(messagesIn, received, c.labels[:]...)
	to.counter(messagesOut, sent, c.labels[:]...)
}

func (c *call) collectPromotions(to samples) {
	to.counter(promoted, c.codes[codes.OK].Load())
	for code := codes.OK + 1; int(code) < len(c.codes); code++ {
		to.counterIfUsed(notPromoted, c.codes[code].Load(), code.String())
	}
}

func (s *calls) collectClients(to samples) {
	for i, kind := range []string{"unary", "stream"} {
		for minor := range s.clients[i] {
			version := "3." + strconv.Itoa(minor)
			if minor == minors {
				version = "unknown"
			}
			to.counterIfUsed(byClient, s.clients[i][minor].Load(), kind, version)
		}
	}
}
