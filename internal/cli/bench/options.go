package bench

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"pando/config"
	"pando/config/duration"
	"pando/internal/cli/flags"
)

// Help explains `pando bench`.
func Help() string {
	return `Measures latency and throughput of any server of etcd's v2 or v3 API and, of a
server on this machine, CPU per request and memory. Ctrl-C ends a run early.
Connections are spread over --endpoints. The client's variables are ignored.

Workloads:
` + aboutWorkloads(workloads) + "\nWorkloads with --v3:\n" + aboutWorkloads(workloadsV3)
}

// Workloads returns the names of the workloads of both APIs.
func Workloads() []string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(workloads)), maps.Keys(workloadsV3))
	slices.Sort(names)
	return slices.Compact(names)
}

// Options say what load to make. Define fills them in, but for TLS and the login; Run trusts them.
type Options struct {
	Workload    string
	Endpoints   []string      // URLs, http[s]://host[:port] each
	TLS         *tls.Config   // for https endpoints; nil trusts the system's CAs
	Username    string        // name:password, or "" for none
	Clients     int           // requests in flight at once
	Connections int           // TCP connections the clients share
	Rate        float64       // requests per second in all; 0 is as fast as it goes
	Duration    time.Duration // no request starts later; 0 is no limit
	Count       int64         // requests in all; 0 is no limit
	Keys        int           // size of the key space
	Prefix      string        // directory of all keys, with a leading slash and no trailing one
	Prepared    bool          // the keys are there already
	ValueSize   int           // bytes
	Watchers    int
	Reads       int    // percent of the mixed workload
	Seed        uint64 // of the choice of keys
	PIDs        []int  // the servers' processes; empty: those that listen on the endpoints
	JSON        bool   // print the Result as JSON
	V3          bool   // the v3 API is measured, by gRPC
}

// Define declares the flags of `pando bench`. The result reads them, once f has inherited the client's
// global flags and has been parsed. Its error says in one line what is wrong.
func Define(f *flags.Set) func(words []string) (*Options, error) {
	o := &Options{}
	f.IntVar(&o.Clients, "clients", 1, "`Number` of requests in flight at once.")
	f.IntVar(&o.Connections, "connections", 0,
		"`Number` of TCP connections. Default: one per client, or with --v3 one per eight.")
	f.Float64Var(&o.Rate, "rate", 0,
		"`Requests` per second in all. Latency counts from when each was due. 0: no limit.")
	duration.Var(f.FlagSet, &o.Duration, "duration", 10*time.Second,
		"`Duration` of the run. With fill or --count, it applies only if it is given.")
	f.Int64Var(&o.Count, "count", 0, "Stop after this many `requests`, or writes in watch-one.")
	f.IntVar(&o.Keys, "keys", 1000, "`Number` of different keys.")
	f.StringVar(&o.Prefix, "prefix", "/bench", "`Directory` of all keys. It is not deleted afterwards.")
	f.BoolVar(&o.Prepared, "prepared", false, "Use the keys of a run with the same --keys and --prefix.")
	f.IntVar(&o.ValueSize, "value-size", 100, "`Bytes` of each value.")
	f.IntVar(&o.Watchers, "watchers", 100,
		"`Number` of watchers. Each has its own connection, or with --v3 its own stream.")
	f.IntVar(&o.Reads, "reads", 90, "`Percent` of reads in the workload mixed.")
	f.Uint64Var(&o.Seed, "seed", 1, "`Seed` of the random choice of keys.")
	pids := f.String("pid", "",
		"Process `IDs` of the servers, separated by commas. Default: those at local endpoints.")
	f.BoolVar(&o.JSON, "json", false, "Print one JSON object instead of text.")
	return func(words []string) (*Options, error) {
		if len(words) > 0 {
			o.Workload = words[0]
		}
		return o, o.complete(f, *pids)
	}
}

// complete fills in the options that follow from other options, or from the client's global flags.
func (o *Options) complete(f *flags.Set, pids string) (err error) {
	o.V3 = f.Lookup("v3").Value.String() == "true"
	if err := o.checkLine(f); err != nil {
		return err
	}
	if !f.Has("duration") && (o.Count > 0 || o.Workload == "fill") {
		o.Duration = 0
	}
	if o.Connections == 0 && !f.Has("connections") {
		if o.Connections = o.Clients; o.V3 {
			o.Connections = (o.Clients + clientsPerConn - 1) / clientsPerConn
		}
	}
	o.Endpoints = config.SplitList(cmp.Or(f.Lookup("endpoints").Value.String(), "http://127.0.0.1:2379"))
	if o.PIDs, err = numbers(pids); err != nil {
		return err
	}
	return o.check()
}

// checkLine refuses the flags that would have no effect on the run.
func (o *Options) checkLine(f *flags.Set) error {
	w, known := o.workloads()[o.Workload]
	switch {
	case !known: // check explains that
	case f.Has("reads") && o.Workload != "mixed":
		return errors.New("--reads is only for the workload mixed")
	case f.Has("watchers") && !w.watches:
		return errors.New("--watchers is only for the workloads watch-one and watch-each")
	}
	return nil
}

// check says which option makes no sense.
func (o *Options) check() error {
	if len(o.Endpoints) == 0 {
		return noEndpoint("")
	}
	for _, e := range o.Endpoints {
		if _, _, err := address(e); err != nil {
			return err
		}
	}
	w, known := o.workloads()[o.Workload]
	switch {
	case o.Workload == "":
		return errors.New("which workload? See pando bench --help")
	case !known && workloadsV3[o.Workload].step != nil:
		return fmt.Errorf("%q is a workload of the v3 API; add --v3", o.Workload)
	case !known && workloads[o.Workload].step != nil:
		return fmt.Errorf("%q is a workload of the v2 API; omit --v3", o.Workload)
	case !known:
		return fmt.Errorf("%q is not a workload; see pando bench --help", o.Workload)
	case !(o.Rate >= 0 && o.Rate <= 1e7): // nor not a number
		return fmt.Errorf("--rate %v: want 0 to 10000000", o.Rate)
	case o.Duration < 0:
		return fmt.Errorf("--duration %v: want a positive time, or 0 for no limit", o.Duration)
	case o.Count < 0:
		return fmt.Errorf("--count %d: want a positive number, or 0 for no limit", o.Count)
	case !strings.HasPrefix(o.Prefix, "/") || strings.HasSuffix(o.Prefix, "/") || url.PathEscape(o.Prefix) != strings.ReplaceAll(o.Prefix, "/", "%2F"):
		return fmt.Errorf("--prefix %q: want a directory like /bench", o.Prefix)
	case w.owned && o.Keys < o.Clients:
		return fmt.Errorf("--keys %d: %s wants at least as many as clients (%d), which have keys of their own", o.Keys, o.Workload, o.Clients)
	}
	for _, r := range []struct {
		flag            string
		is, least, most int
	}{
		{"clients", o.Clients, 1, 100_000},
		{"connections", o.Connections, 1, 100_000},
		{"keys", o.Keys, 1, 100_000_000},
		{"value-size", o.ValueSize, 0, 1 << 20},
		{"watchers", o.Watchers, 1, 1_000_000},
		{"reads", o.Reads, 0, 100},
	} {
		if r.is < r.least || r.is > r.most {
			return fmt.Errorf("--%s %d: want %d to %d", r.flag, r.is, r.least, r.most)
		}
	}
	return nil
}

// numbers are the process ids in a list; none in "".
func numbers(list string) ([]int, error) {
	var all []int
	for _, s := range config.SplitList(list) {
		n, err := strconv.Atoi(s)
		if err != nil || n <= 0 {
			return nil, fmt.Errorf("--pid %s: want the number of a process", s)
		}
		all = append(all, n)
	}
	return all, nil
}
