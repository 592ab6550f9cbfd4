package metrics

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	_ "go.etcd.io/etcd/server/v3/etcdserver/api/rafthttp" // these two register etcd's families
	_ "go.etcd.io/etcd/server/v3/etcdserver/apply"
	"google.golang.org/grpc/codes"

	"pando/internal/security/budget"
	"pando/store"
	"pando/test/harness/generated"
)

// TestReferencePage: docs/reference/metrics.md has each family that a member can serve.
func TestReferencePage(t *testing.T) {
	families := everyFamily(t)
	explain(t, families)
	var own, etcd []*dto.MetricFamily
	for name, f := range families {
		switch prefix, _, _ := strings.Cut(name, "_"); prefix {
		case "go", "process":
		case "pando":
			own = append(own, f)
		default:
			etcd = append(etcd, f)
		}
	}
	generated.Section(t, "../../../docs/reference/metrics.md", "Pando's own metrics", generated.Metrics(own))
	generated.Section(t, "../../../docs/reference/metrics.md", "Metrics with etcd's names", generated.MetricList(etcd))
}

// everyFamily is a scrape in which every family has a sample.
func everyFamily(t *testing.T) map[string]*dto.MetricFamily {
	m := useEverything()
	useEtcdVectors(t)
	all, err := m.gather()
	if err != nil {
		t.Fatal(err)
	}
	families := map[string]*dto.MetricFamily{}
	for _, f := range all {
		families[f.GetName()] = f
	}
	declared := regexp.MustCompile(`(?:\(|Name: )"((?:pando|etcd|grpc|os)_\w+)",`)
	sources, _ := filepath.Glob("*.go") // the pattern is valid
	for _, source := range sources {
		for _, name := range declared.FindAllStringSubmatch(readFile(t, source), -1) {
			if families[name[1]] == nil {
				t.Errorf("%s declares %s: give it a sample in useEverything", source, name[1])
			}
		}
	}
	return families
}

// explain adds the notes to the help texts.
func explain(t *testing.T, families map[string]*dto.MetricFamily) {
	const notes = "testdata/notes.txt"
	for line := range strings.Lines(readFile(t, notes)) {
		name, note, _ := strings.Cut(strings.TrimSpace(line), " ")
		if f := families[name]; f != nil {
			f.Help = new(strings.TrimSpace(f.GetHelp() + " " + note))
		} else if name != "" && name != "#" {
			t.Errorf("%s explains %s, which is not served", notes, name)
		}
	}
}

func readFile(t *testing.T, name string) string {
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func useEverything() *Metrics {
	m := New("", func() (uint64, uint64) { return 1, 0 }, func() State {
		return State{
			Operations: map[string]store.Count{"get": {}, "set": {}, "expire": {}},
			Peers:      []Peer{{}}, ClusterVersion: "3.4.0", OffsiteFailures: map[string]uint64{"log": 0},
		}
	})
	m.ShowBudget(budget.New(budget.Options{}))
	m.ShowCertificates(func() []Certificate { return []Certificate{{}} })
	m.ShowRefusedConnections(func() map[string]uint64 { return map[string]uint64{"": 0} })
	m.ShowRepairs(func() map[string]uint64 { return map[string]uint64{"": 0} })
	m.ShowScrubs(func(show func(string, bool, uint64)) time.Time {
		show("", false, 0)
		return time.Time{}
	})
	m.Route(keysRoute)("GET", 200, 0)
	m.Route(keysRoute)("GET", 404, 0)
	_, ended := m.Method("/etcdserverpb.Cluster/MemberPromote", "unary")
	ended(codes.NotFound, 0)
	m.Called(false, "")
	m.KeyV2("/a/b")
	m.PeerAdded(1)
	m.Probed("", "", true)
	for _, err := range []error{nil, errors.New("failed")} {
		m.SnapshotSent(1, err)
		m.ReceivingSnapshot(1)(err)
	}
	return m
}

// useEtcdVectors gives a sample to those of etcd's families that have labels. They are not
// exported, but the registry returns one to a caller that registers the same description.
func useEtcdVectors(t *testing.T) {
	descriptions := make(chan *prometheus.Desc, 10_000)
	prometheus.DefaultRegisterer.(prometheus.Collector).Describe(descriptions)
	close(descriptions)
	vector := regexp.MustCompile(`fqName: "(etcd_\w+)", help: "([^"]*)".* variableLabels: \{([\w,]+)\}`)
	for d := range descriptions {
		m := vector.FindStringSubmatch(d.String())
		if m == nil {
			continue
		}
		labels := strings.Split(m[3], ",")
		err := prometheus.Register(prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: m[1], Help: m[2]}, labels))
		taken, _ := errors.AsType[prometheus.AlreadyRegisteredError](err)
		values := slices.Repeat([]string{"x"}, len(labels))
		switch v := taken.ExistingCollector.(type) {
		case *prometheus.CounterVec:
			v.WithLabelValues(values...)
		case *prometheus.GaugeVec:
			v.WithLabelValues(values...)
		case *prometheus.HistogramVec:
			v.WithLabelValues(values...)
		default:
			t.Fatalf("cannot get at %s: %v", m[1], err)
		}
		t.Cleanup(taken.ExistingCollector.(interface{ Reset() }).Reset)
	}
}
