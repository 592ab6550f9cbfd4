package metrics

import (
	"math"
	"math/bits"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// The bound of each bucket of a latency is twice that of the one before, from 7.8 µs to etcd's last, 2.048 s.
	buckets = etcdFrom + 13
	// etcdFrom is the bucket that etcd's own begin with, whose bound is etcdFirst.
	etcdFrom  = 6
	etcdFirst = 500 * time.Microsecond
)

// latency is a histogram that costs two additions. The last bucket has what is longer than the last bound.
type latency struct {
	counts [buckets + 1]atomic.Uint64
	sum    atomic.Int64 // nanoseconds
}

func (l *latency) observe(d time.Duration) {
	i := 0
	if d > 0 {
		i = min(bits.Len64(uint64((d<<etcdFrom-1)/etcdFirst)), buckets)
	}
	l.counts[i].Add(1)
	l.sum.Add(int64(d))
}

// read returns the cumulative counts of the buckets from the given one on, the count of all, and the sum in seconds.
func (l *latency) read(from int) (cumulative map[float64]uint64, count uint64, sum float64) {
	cumulative = make(map[float64]uint64, buckets-from)
	for i := range l.counts {
		count += l.counts[i].Load()
		if i >= from && i < buckets {
			cumulative[math.Ldexp(etcdFirst.Seconds(), i-etcdFrom)] = count
		}
	}
	return cumulative, count, time.Duration(l.sum.Load()).Seconds()
}

// methods are the HTTP methods in the labels; the last stands for all that the API does not know.
var methods = [...]string{"GET", "QGET", "HEAD", "PUT", "POST", "DELETE", "other"}

// methodOf returns the position of an HTTP method in methods.
func methodOf(name string) int {
	if i := slices.Index(methods[:], name); i >= 0 {
		return i
	}
	return len(methods) - 1
}

// statuses are those of failures that are told apart; the first stands for all others.
var statuses = [...]int{500, 400, 401, 403, 404, 405, 409, 410, 412, 413, 415, 503}

// route is what is known of the requests of one route.
type route [len(methods)]struct {
	succeeded, failed latency
	byStatus          [len(statuses)]atomic.Uint64
}

func (r *route) answered(name string, status int, took time.Duration) {
	m := &r[methodOf(name)]
	if status < 400 {
		m.succeeded.observe(took)
		return
	}
	m.failed.observe(took)
	m.byStatus[max(0, slices.Index(statuses[:], status))].Add(1)
}

// requests are all routes.
type requests struct {
	mu    sync.Mutex
	slots map[string]*route
}

// Route implements httpapi.Observer.
func (m *Metrics) Route(name string) func(method string, status int, took time.Duration) {
	q := &m.requests
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.slots[name] == nil {
		q.slots[name] = new(route)
	}
	return q.slots[name].answered
}

// keysRoute is the route that etcd's own metrics are about.
const keysRoute = "keys"

var (
	received = describe("etcd_http_received_total", "Requests on the keys API that were answered, watches excepted.", "method")
	refused  = describe("etcd_http_failed_total", "Requests on the keys API that were answered with an error.", "method", "code")
	handled  = describe("etcd_http_successful_duration_second", "Time of requests on the keys API that succeeded, watches excepted.", "method")
	handled3 = describe("etcd_http_successful_duration_seconds", "Time of requests on the keys API that succeeded, watches excepted.", "method")
	answered = describe("pando_http_request_duration_seconds",
		"Time to respond to an HTTP request. Watches are not counted.", "route", "method", "result")
)

// collect shows a method once it was used.
func (q *requests) collect(to samples) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for name, r := range q.slots {
		for i := range r {
			m, method := &r[i], methods[i]
			to.latency(answered, &m.succeeded, 0, name, method, "success")
			to.latency(answered, &m.failed, 0, name, method, "failure")
			if name != keysRoute {
				continue
			}
			to.latency(handled3, &m.succeeded, etcdFrom, method) // etcd 3 has corrected the name
			all := to.latency(handled, &m.succeeded, etcdFrom, method)
			for j, status := range statuses {
				n := m.byStatus[j].Load()
				all += n
				to.counterIfUsed(refused, n, method, strconv.Itoa(status))
			}
			to.counterIfUsed(received, all, method)
		}
	}
}
