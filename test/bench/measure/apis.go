package measure

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"pando/test/bench/record"
	"pando/test/harness/certs"
	"pando/test/harness/server"
)

// setup is servers that live through all rounds of a measure, and the loads that they get.
type setup struct {
	v3, tls bool
	members int
	ports   bool // the only member has a port for HTTP beside that for gRPC
	large   bool // they are filled with largeKeys values of largeValue bytes first, and restarted last
	paced   bool // requests are due at record.FixedRate
	loads   []namedLoad
	repeat  string // the workload that has many rounds
}

// namedLoad is one run of the generator. Its figures are named after its workload.
type namedLoad struct {
	workload string
	clients  int
	flags    []string
}

// The size of Kubernetes' objects, and how many a large cluster has.
const (
	largeValue = "2000"
	largeKeys  = 100_000
)

var (
	plainLoads = []namedLoad{{"get", busy, nil}, {"put", busy, nil}}
	v3Loads    = []namedLoad{
		{"put", busy, nil}, {"get", busy, nil}, {"txn", busy, []string{"--value-size", largeValue}},
		{"watch-one", 1, []string{"--watchers", "500", "--connections", "8", "--value-size", largeValue}},
		{"renew", busy, nil}, {"lease", busy, nil},
	}
	txnLoads    = []namedLoad{{"cas", busy, nil}, {"txn", busy, nil}}
	compactions = []namedLoad{{workload: compaction}}
	putLoads    = []namedLoad{{"put", busy, nil}}
	largeLoads  = []namedLoad{{"page", 1, []string{"--prepared"}}, {"count", 1, []string{"--prepared"}}}
)

// target is the servers of one subject, and the generator's flags for them.
type target struct {
	endpoints, pids string
	flags           []string
	first           *server.Server
	options         server.Options // that it was started with
}

// startAll starts the servers of each subject. It returns a Bench without the subjects that failed.
func (s setup) startAll(b *Bench, ctx context.Context, name string, owner *owner) (*Bench, map[string]target) {
	up, targets := *b, map[string]target{}
	up.Subjects = nil
	for _, subject := range b.Subjects {
		if s.ports && !subject.hasFlag(httpPortFlag) {
			continue
		}
		t := &turn{owner: owner, ctx: ctx, bench: b, subject: subject}
		if failed := attempt(func() { targets[subject.Name] = s.start(t) }); failed == "" {
			up.Subjects = append(up.Subjects, subject)
		} else if ctx.Err() == nil {
			b.fail(record.Sample{Measure: name, Subject: subject.Name, Failed: failed})
		}
	}
	return &up, targets
}

// take is the measure of a setup. All members get their share of the connections.
func (s setup) take(b *Bench, ctx context.Context, name string) {
	owner := &owner{dir: b.Dir}
	defer owner.close()
	up, targets := s.startAll(b, ctx, name, owner)
	for round := range b.Form.manyRounds() {
		for _, l := range s.loads {
			if round >= b.Form.Rounds && l.workload != s.repeat {
				continue
			}
			able := up.inRound(round).without(func(subject Subject) bool {
				return !s.v3 && l.workload == "txn" && !hasV2Txn(targets[subject.Name].first)
			})
			able.round(ctx, name, 0, round, func(t *turn) figures {
				if l.workload == "page" && round == 0 {
					t.readAll(targets[t.subject.Name])
				}
				return s.run(t, l, targets[t.subject.Name])
			})
		}
	}
	if s.large {
		up.inTurns(ctx, name, 0, b.Form.fewRounds(), func(t *turn) figures { return t.restartedPages(targets[t.subject.Name]) })
	}
}

// readAll brings a database into the page cache, which may have dropped it while the others were filled.
func (t *turn) readAll(at target) {
	t.loadAt(fillPatience, at.endpoints, at.pids, "list", slices.Concat(at.flags, []string{"--prepared", "--count", "1"})...)
}

func hasV2Txn(s *server.Server) bool {
	resp, err := plain.Get(s.Endpoint + "/v2/txn")
	if err != nil {
		return true // the load will report it
	}
	resp.Body.Close()
	return resp.StatusCode != http.StatusNotFound
}

// run is one turn of a load. A paced one needs more clients, for the requests that pile up.
func (s setup) run(t *turn, l namedLoad, at target) figures {
	if l.workload == compaction {
		return t.besideCompaction(at)
	}
	d, clients, rate := t.bench.Form.Duration, l.clients, 0
	if s.paced {
		clients, rate = 4*clients, record.FixedRate
	}
	flags := slices.Concat(at.flags, l.flags,
		[]string{"--duration", d.String(), "--clients", fmt.Sprint(clients), "--rate", fmt.Sprint(rate)})
	return t.loadAt(d+patience, at.endpoints, at.pids, l.workload, flags...).figures().named(l.workload)
}

// named are the figures of a load that shares its measure with others.
func (f figures) named(prefix string) figures {
	named := figures{values: map[string]float64{}}
	for name, v := range f.values {
		named.values[prefix+"-"+name] = v
	}
	return named
}

func (f Form) largeKeys() int { return min(largeKeys, slices.Max(f.Keys)) }

// restartedPages has a new process on the target's data serve as many pages as all keys would fill.
func (t *turn) restartedPages(at target) figures {
	const pageKeys = 500
	t.stop(at.first)
	at.options.Dir = at.first.Dir
	s := t.startMembers(at.options, 1)[0]
	pages := fmt.Sprint(t.bench.Form.largeKeys() / pageKeys)
	flags := slices.Concat(at.flags, []string{"--prepared", "--count", pages})
	found := t.load(patience, []*server.Server{s}, "page", flags...).figures().named("restarted-page")
	found.values["restarted-bytes"] = float64(s.Memory("RssAnon"))
	t.stop(s)
	return found
}

// start returns when the servers answer, and have their keys.
func (s setup) start(t *turn) (at target) {
	o := server.Options{Binary: t.subject.path}
	if s.v3 {
		at.flags = []string{"--v3"}
	} else {
		o.Args = t.subject.args
	}
	if s.tls {
		ca := certs.NewAuthority(t, "ca")
		pair := ca.Sign(t, certs.Leaf{Name: "bench"})
		files := []string{"--cert-file", pair.Cert, "--key-file", pair.Key}
		o.TLS = &tls.Config{RootCAs: ca.Pool(), Certificates: []tls.Certificate{pair.TLS}}
		o.Args = slices.Concat(o.Args, files, []string{"--client-cert-auth", "--trusted-ca-file", ca.File})
		at.flags = slices.Concat(at.flags, files, []string{"--ca-file", ca.File})
	}
	var endpoints, pids []string
	members := s.launch(t, o)
	at.first, at.options = members[0], o
	for _, m := range members {
		endpoints, pids = append(endpoints, m.Endpoint), append(pids, fmt.Sprint(m.PID()))
	}
	at.endpoints, at.pids = strings.Join(endpoints, ","), strings.Join(pids, ",")
	if s.large {
		at.flags = append(at.flags, "--keys", fmt.Sprint(t.bench.Form.largeKeys()))
		t.loadAt(fillPatience, at.endpoints, at.pids, "fill",
			slices.Concat(at.flags, []string{"--clients", fmt.Sprint(busy), "--value-size", largeValue})...)
	}
	return at
}

// httpPortFlag came late to etcd 3.4 and 3.5.
const httpPortFlag = "--listen-client-http-urls"

func (s setup) launch(t *turn, o server.Options) []*server.Server {
	if !s.ports {
		return t.startMembers(o, cmp.Or(s.members, 1))
	}
	web := "https://" + server.FreeAddr(t)
	o.Client, o.Args = server.FreeAddr(t), append(o.Args, httpPortFlag, web)
	m := server.Launch(t, o)
	rpc := m.Endpoint
	m.Endpoint = web // where it says that it is ready
	t.ready(m)
	m.Endpoint = rpc
	return []*server.Server{m}
}
