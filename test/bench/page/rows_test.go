//go:build long

package page

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/bench/record"
)

const release = "Pando 1.0.0"

func emptyRun() *record.Record {
	return &record.Record{Runs: []record.Run{{Machine: record.Machine{Cores: 2}, Subjects: []record.Subject{
		{Name: record.Pando, Version: "2.0.0 abc (go)"}, {Name: release}, {Name: record.Etcd34}, {Name: record.Etcd37},
	}}}}
}

func add(r *record.Record, measure, value, subject string, rounds ...float64) {
	for round, v := range rounds {
		r.Samples = append(r.Samples, record.Sample{
			Measure: measure, Subject: subject, Round: round, Values: map[string]float64{value: v},
		})
	}
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("no %q in\n%s", part, text)
		}
	}
}

// A row stands beside the faster etcd, and a target beside the one that it names.
func TestFasterEtcd(t *testing.T) {
	r := emptyRun()
	for subject, cpu := range map[string][2]float64{
		record.Pando: {45, 10}, release: {1, 1}, record.Etcd34: {50, 30}, record.Etcd37: {100, 20},
	} {
		add(r, "v3", "put-cpu-us", subject, cpu[0])
		add(r, "v3", "get-cpu-us", subject, cpu[1])
	}
	contains(t, newView(r).Requests("v3"), "| v3 put | 45.0 µs | 50.0 µs | 3.4 |\n", "| v3 get | 10.0 µs | 20.0 µs | 3.7 |\n")
	contains(t, Summary(r), "| v3 put: CPU | 3.7 | 0.450 | the last release | 0.50 | goal |",
		"| v3 put: CPU | 3.4 | 0.900 | the last release | 0.50 | **no** |")
}

func TestFloorOfTheLastRelease(t *testing.T) {
	r := emptyRun()
	for subject, cpu := range map[string]float64{record.Pando: 45, release: 44, record.Etcd34: 50} {
		add(r, "v3", "put-cpu-us", subject, cpu)
	}
	contains(t, Summary(r), "| v3 put: CPU | 3.4 | 0.900 | the last release | 0.50 | floor |")
}

func TestReadmeCallsATieATie(t *testing.T) {
	r := emptyRun()
	for measure, rates := range map[string][]float64{"get": {300, 300}, "three-put": {90, 170}} {
		add(r, measure, "rate", record.Pando, rates...)
		add(r, measure, "rate", record.Etcd34, 100, 100)
	}
	add(r, "v3", "put-rate", record.Pando, 105, 105)
	add(r, "v3", "put-rate", record.Etcd34, 50, 50)
	add(r, "v3", "put-rate", record.Etcd37, 100, 100)
	add(r, "wear", "large-device-bytes", record.Pando, 200)
	add(r, "wear", "large-device-bytes", record.Etcd34, 100)
	add(r, "keys", "key-bytes", record.Pando, 100)
	add(r, "keys", "key-bytes", record.Etcd34, 800)

	readme := filepath.Join(t.TempDir(), "README.md")
	if err := os.WriteFile(readme, []byte("a\n\n| on 9 cores |\n|---|\n| old |\n\n| b |\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := WriteHeadlines(r, readme); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(readme)
	if err != nil {
		t.Fatal(err)
	}
	contains(t, string(text), "a\n\n| on 2 cores, without TLS | Pando 2.0.0 | etcd |",
		"| v2 reads a second, from 64 clients | 300 | 100 | 3.4 | Pando, 3.0 times |\n",
		"| v2 writes a second, from 64 clients to three members | 130 | 100 | 3.4 | a tie |\n",
		"| v3 writes a second, from 64 clients | 105 | 100 | 3.7 | a tie |\n",
		"| 100 B | 800 B | 3.4 | Pando, 8.0 times |\n",
		"| 200 B | 100 B | 3.4 | etcd, 2.0 times |\n\n| b |\n")
}

func TestRegressions(t *testing.T) {
	for _, c := range []struct {
		rounds []float64
		want   string
	}{
		{[]float64{101, 106, 107, 108, 109, 120}, worse},
		{[]float64{101, 102, 102, 103, 103, 120}, "None is worse"},
		{[]float64{95, 106, 107, 108, 109, 120}, "None is worse"},
		{[]float64{95, 130, 130, 130, 130, 130}, unclear},
		{[]float64{95, 106, 107, 107, 108, 108, 109, 109, 120}, worse},
		{[]float64{106, 108}, "None is worse"},
		{[]float64{115, 130}, worse},
		{[]float64{200}, unclear},
		{[]float64{50, 50}, "None is worse"},
	} {
		r := emptyRun()
		add(r, "put", "cpu-us", release, 100, 100, 100, 100, 100, 100, 100, 100, 100)
		add(r, "put", "cpu-us", record.Pando, c.rounds...)
		contains(t, newView(r).Regressions(), "with Pando 1.0.0: 1.", c.want)
	}
}

func TestServerThatFallsBehind(t *testing.T) {
	r := emptyRun()
	for subject, rate := range map[string]float64{record.Pando: 9990, record.Etcd34: 7000} {
		add(r, "rate", "put-rate", subject, rate)
		add(r, "rate", "put-p50-us", subject, 500)
	}
	contains(t, newView(r).Latency("latency"), "| v2 PUT at 10,000/s | 500 µs | only 7,000/s |")
}

func TestRowsNameTheirVersions(t *testing.T) {
	r := emptyRun()
	r.Runs[0].Measures = []string{"get"}
	r.Runs = append(r.Runs, record.Run{Measures: []string{"put"}, Subjects: []record.Subject{{Name: record.Pando, Version: "10.0.0"}}})
	add(r, "get", "cpu-us", record.Pando, 10)
	add(r, "put", "cpu-us", record.Pando, 20)
	contains(t, newView(r).Requests("v2"), "| v2 GET | 10.0 µs | 2.0.0 |", "| v2 PUT | 20.0 µs | 10.0.0 |")
	contains(t, newView(r).Versions(), "2.0.0 and 10.0.0")
}
