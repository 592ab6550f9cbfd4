package page

import (
	"slices"
	"strings"

	"pando/test/bench/record"
)

// row is a figure that is compared with etcd and with the last release. Less is better, except for a
// rate. Where a measure goes through numbers of keys or watchers, the largest counts.
type row struct{ name, measure, value string }

// unit is told by the end of the value's name.
func (r row) unit() unit {
	units := map[string]unit{"us": microseconds, "bytes": byteSize, "percent": percent, "ratio": times}
	return units[r.value[strings.LastIndexByte(r.value, '-')+1:]]
}

func (r row) isRate() bool { return strings.HasSuffix(r.value, "rate") }

// with is the row of another figure of the same load, such as its rate.
func (r row) with(value string) row {
	r.value = strings.TrimSuffix(strings.TrimSuffix(r.value, "cpu-us"), "p50-us") + value
	return r
}

// sections are the tables of figures on both pages.
var sections = map[string][]row{
	"v2": {
		{"v2 GET", "get", "cpu-us"},
		{"v2 quorum GET", "qget", "cpu-us"},
		{"v2 PUT", "put", "cpu-us"},
		{"v2, nine GETs to one PUT", "mixed", "cpu-us"},
		{"v2 PUT, three members", "three-put", "cpu-us"},
		{"v2 compare-and-swap", "txn", "cas-cpu-us"},
		{"v2 transaction of ten PUTs", "txn", "txn-cpu-us"},
		{"v2 GET, TLS", "tls", "get-cpu-us"},
		{"v2 PUT, TLS", "tls", "put-cpu-us"},
	},
	"v3": {
		{"v3 get", "v3", "get-cpu-us"},
		{"v3 put", "v3", "put-cpu-us"},
		{"v3 transaction", "v3", "txn-cpu-us"},
		{"v3 watch event", "v3", "watch-one-cpu-us"},
		{"v3 lease renewal", "v3", "renew-cpu-us"},
		{"v3 grant, put and revoke", "v3", "lease-cpu-us"},
		{"v3 get, TLS", "v3-tls", "get-cpu-us"},
		{"v3 put, TLS", "v3-tls", "put-cpu-us"},
		{"v3 put, TLS, `--listen-client-http-urls`", "v3-ports", "put-cpu-us"},
		{"v3 put, TLS, three members", "v3-three", "put-cpu-us"},
		{"v3 count, TLS", "v3-large", "count-cpu-us"},
		{"v3 page of 500, TLS", "v3-large", "page-cpu-us"},
		{"v3 page of 500, TLS, after a restart", "v3-large", "restarted-page-cpu-us"},
	},
	"everyday": {
		{"v2 GET on a new connection, as from curl", "everyday", "curl-get-cpu-us"},
		{"v2 PUT on a new connection", "everyday", "curl-put-cpu-us"},
		{"v2 GET on a new connection, mutual TLS", "everyday", "curl-tls-cpu-us"},
		{"v2 listing of 10 keys with TTLs", "everyday", "ttl-get-cpu-us"},
		{"v2 PUT with a TTL", "everyday", "ttl-put-cpu-us"},
		{"v2 sorted quorum listing of 1,000 keys", "everyday", "list-cpu-us"},
		{"v2 long poll, 200 loops", "everyday", "poll-cpu-us"},
		{"v2 GET of 64 KiB", "everyday", "large-get-cpu-us"},
		{"v2 PUT of 64 KiB", "everyday", "large-put-cpu-us"},
		{"v2 PUT, one client, 100 a second", "everyday", "paced-put-cpu-us"},
	},
	"quiet": {
		{"v2 GET from curl", "quiet", "curl-get-p50-us"},
		{"v2 compare-and-swap from curl", "quiet", "curl-swap-p50-us"},
		{"v2 PUT until a long poll at a follower has it", "quiet", "poll-p50-us"},
		{"v3 put until a watch at a follower has it", "quiet", "v3-watch-p50-us"},
		{"v2 lock that passes to a waiter", "quiet", "lock-p50-us"},
		{"v2 GET of 1 MB", "quiet", "value-p50-us"},
		{"v2 listing of 1,000 certificates of 4 KB", "quiet", "directory-p50-us"},
	},
	"stale": {
		{"plain reads at a follower that miss a write 1 ms after its response", "quiet", "stale-percent"},
	},
	"wear": {
		{"written to the device per PUT of 200 B", "wear", "small-device-bytes"},
		{"the same, as iotop counts it", "wear", "small-process-bytes"},
		{"written to the device per PUT of 64 KiB", "wear", "large-device-bytes"},
		{"written to the device per PUT of 1 MB", "wear", "huge-device-bytes"},
		{"peak memory with PUTs of 64 KiB", "wear", "large-resident-bytes"},
		{"restart when killed after the PUTs of 64 KiB", "wear", "large-crash-us"},
	},
	"latency": {
		{"v2 GET at 10,000/s", "rate", "get-p50-us"},
		{"v2 PUT at 10,000/s", "rate", "put-p50-us"},
		{"v3 get at 10,000/s", "v3-rate", "get-p50-us"},
		{"v3 put at 10,000/s", "v3-rate", "put-p50-us"},
		{"v2 PUT, one client", "put-one", "p50-us"},
		{"v2 PUT, one client, three members", "three-put-one", "p50-us"},
	},
	"tail": {
		{"1,000 PUTs of 4 KB a second: p99", "tail", "large-p99-us"},
		{"1,000 PUTs of 4 KB a second: p99.9", "tail", "large-p999-us"},
		{"5,000 PUTs of 100 B a second: p99", "tail", "small-p99-us"},
		{"5,000 PUTs of 100 B a second: p99.9", "tail", "small-p999-us"},
		{"1,000 PUTs of 4 KB a second, three members: p99", "three-tail", "large-p99-us"},
		{"1,000 PUTs of 4 KB a second, three members: p99.9", "three-tail", "large-p999-us"},
		{"5,000 PUTs of 100 B a second, three members: p99", "three-tail", "small-p99-us"},
		{"5,000 PUTs of 100 B a second, three members: p99.9", "three-tail", "small-p999-us"},
	},
	"distance": {
		{"v2 PUT at the leader, round trip of 30 ms", "distance", "put-30-p50-us"},
		{"v2 quorum GET at the leader, round trip of 30 ms", "distance", "leader-30-p50-us"},
		{"v2 quorum GET at a follower, round trip of 30 ms", "distance", "follower-30-p50-us"},
		{"v3 get at a follower, round trip of 30 ms", "distance", "v3-follower-30-p50-us"},
		{"v2 quorum GET at the leader, round trip of 100 ms", "distance", "leader-100-p50-us"},
		{"v2 quorum GET at a follower, round trip of 100 ms", "distance", "follower-100-p50-us"},
	},
	"neighbours": {
		{"v2 PUT beside clients that retry an old password each second", "neighbours", "password-put-p50-us"},
		{"v3 login beside clients that retry an old password each second", "neighbours", "password-login-p50-us"},
		{"v2 watch, PUT and event beside streams that are overloaded with values of 100 KB", "neighbours", "streams-event-p50-us"},
		{"v2 PUT beside clients that read a large listing at 20 KB/s", "neighbours", "listings-put-p50-us"},
	},
	"keys": {
		{"memory per v2 key, with {n} keys", "keys", "key-bytes"},
		{"p99 latency of PUTs while filling a server with {n} keys", "keys", "p99-us"},
		{"longest PUT while a client lists {n} keys", "keys", "beside-reader-max-us"},
		{"restart with {n} v2 keys", "keys", "restart-us"},
		{"restart with {n} v2 keys, when killed right after the last write", "keys", "crash-us"},
		{"memory after a restart with {n} v2 keys", "keys", "restarted-bytes"},
		{"memory with 100,000 v3 keys of 2 KB, after a restart and 200 paged reads", "v3-large", "restarted-bytes"},
		{"longest v3 put during a compaction", "v3-compaction", "max-us"},
	},
	"waiting": {
		{"memory per watcher, with {n} watchers on one key", "watch-memory", "watcher-bytes"},
		{"time until a write reaches the first of {n} watchers", "watch-write", "first-us"},
		{"time until a write reaches the last of {n} watchers", "watch-write", "last-us"},
		{"CPU of each of three idle members", "idle", "cpu-percent"},
	},
}

func allRows() []row {
	return slices.Concat(sections["quiet"], sections["v2"], sections["everyday"], sections["wear"], sections["v3"],
		sections["latency"], sections["tail"], sections["distance"], sections["neighbours"], sections["keys"], sections["waiting"])
}

// rowOf returns the row of a figure. It has to exist.
func rowOf(measure, value string) row {
	all := allRows()
	return all[slices.IndexFunc(all, func(r row) bool { return r.measure == measure && r.value == value })]
}

// title names a row in a table whose heading does not say what the figure is.
func (v *view) title(r row) string {
	name := v.numbers(r.name, r.measure)
	switch {
	case strings.HasSuffix(r.value, "cpu-us"):
		return name + ": CPU"
	case strings.HasSuffix(r.value, "p50-us"):
		return name + ": p50"
	}
	return name
}

func (v *view) of(subject string, r row) record.Spread {
	return v.Spread(subject, v.figure(r.measure, r.value))
}

// bestEtcd is the etcd with the best median in a row; "" if none was measured.
func (v *view) bestEtcd(r row) (best string) {
	cost := func(subject string) float64 {
		if r.isRate() {
			return -v.of(subject, r).Median
		}
		return v.of(subject, r).Median
	}
	for _, s := range v.subjects {
		if strings.HasPrefix(s, "etcd ") && v.of(s, r).Rounds > 0 && (best == "" || cost(s) < cost(best)) {
			best = s
		}
	}
	return best
}
