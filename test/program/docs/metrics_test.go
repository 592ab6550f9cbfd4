package docs

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"pando/test/harness/generated"
	"pando/test/harness/managed"
	"pando/test/harness/server"
)

// families are what a server serves: by name, the labels that its samples have.
type families map[string]map[string]bool

var (
	sample    = regexp.MustCompile(`^(\w+)(?:\{(.*)\})? `)
	labelName = regexp.MustCompile(`([a-zA-Z_]+)=`)
	// used is a metric in an expression, with its matchers if there are any.
	used = regexp.MustCompile(`\b((?:etcd|pando|process|go|grpc)_[a-z0-9_]+)(?:\{([^}]*)\})?`)
)

// target are the labels that Prometheus adds, and those that grouping by them is about.
var target = []string{"job", "instance"}

// name finds the family of a sample's name.
func (f families) name(sample string) (string, bool) {
	for _, suffix := range []string{"", "_bucket", "_sum", "_count"} {
		if name, ok := strings.CutSuffix(sample, suffix); ok && f[name] != nil {
			return name, true
		}
	}
	return "", false
}

// scrape uses a server in every way that makes families show, and reads what it serves.
func scrape(t *testing.T) families {
	s := server.Start(t, server.Options{Args: []string{"--snapshot-count", "5"}})
	for i := range 10 {
		server.Put(t, s.Endpoint, "/a", fmt.Sprint(i))
	}
	server.Get(t, s.Endpoint+"/v2/keys/a")
	server.Get(t, s.Endpoint+"/v2/keys/none")
	server.Post(t, s.Endpoint+"/v3/kv/put", `{"key":"YQ==","value":"YQ=="}`)
	// A member that never starts is a peer as well.
	server.Post(t, s.Endpoint+"/v2/members", `{"peerURLs":["http://127.0.0.1:1"]}`)
	for deadline := time.Now().Add(time.Minute); ; {
		f := read(t, http.DefaultClient, s.Endpoint)
		if f["pando_peer_active"] != nil || time.Now().After(deadline) {
			return f
		}
	}
}

func read(t *testing.T, c *http.Client, endpoint string) families {
	answer, err := c.Get(endpoint + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	f := families{}
	lines := bufio.NewScanner(answer.Body)
	for lines.Scan() {
		if fields := strings.Fields(lines.Text()); fields[0] == "#" {
			if fields[1] == "TYPE" {
				f[fields[2]] = map[string]bool{}
			}
			continue
		}
		m := sample.FindStringSubmatch(lines.Text())
		if m == nil {
			t.Fatalf("no sample: %s", lines.Text())
		}
		name, ok := f.name(m[1])
		if !ok {
			t.Fatalf("a sample of nothing: %s", lines.Text())
		}
		for _, label := range labelName.FindAllStringSubmatch(m[2], -1) {
			f[name][label[1]] = true
		}
	}
	if lines.Err() != nil && lines.Err() != io.EOF {
		t.Fatal(lines.Err())
	}
	return f
}

// expressions finds the values of all "expr" and "query" keys in a document.
func expressions(document any) []string {
	var all []string
	switch d := document.(type) {
	case map[string]any:
		for key, value := range d {
			if text, ok := value.(string); ok && (key == "expr" || key == "query") {
				all = append(all, text)
			} else {
				all = append(all, expressions(value)...)
			}
		}
	case []any:
		for _, value := range d {
			all = append(all, expressions(value)...)
		}
	}
	return all
}

var grouping = regexp.MustCompile(`\bby \(([^)]*)\)(.*?\{)`)

// selectors turns the labels by which an expression groups into matchers of the metric that follows.
func selectors(expression string) string {
	return grouping.ReplaceAllStringFunc(expression, func(text string) string {
		m := grouping.FindStringSubmatch(text)
		return m[2] + strings.ReplaceAll(m[1], ",", "=,") + "=,"
	})
}

// TestDashboardAndAlerts: every metric and label that they ask for is served.
func TestDashboardAndAlerts(t *testing.T) {
	served := scrape(t)
	first := managed.Start(t, 1)[0]
	for name, labels := range read(t, managed.HTTP(t, first.Root(t)), first.Endpoint) {
		if served[name] == nil { // only a member with --init or --join has it
			served[name] = labels
		}
	}
	for _, file := range []struct {
		name string
		read func([]byte, any) error
		min  int // expressions in it
	}{{"grafana-dashboard.json", json.Unmarshal, 30}, {"alerts.yml", yaml.Unmarshal, 10}} {
		text, err := os.ReadFile("../../../docs/" + file.name)
		if err != nil {
			t.Fatal(err)
		}
		var document any
		if err := file.read(text, &document); err != nil {
			t.Fatalf("%s: %v", file.name, err)
		}
		all := expressions(document)
		if len(all) < file.min {
			t.Errorf("%s: only %d expressions were found", file.name, len(all))
		}
		for _, expression := range all {
			for _, use := range used.FindAllStringSubmatch(selectors(expression), -1) {
				name, ok := served.name(use[1])
				if !ok {
					t.Errorf("%s asks for %s, which is not served: %s", file.name, use[1], expression)
					continue
				}
				for _, label := range labelName.FindAllStringSubmatch(use[2], -1) {
					if !served[name][label[1]] && !slices.Contains(target, label[1]) {
						t.Errorf("%s asks for %s by %s, which it does not have: %s", file.name, name, label[1], expression)
					}
				}
			}
		}
	}
	checkTable(t, served)
}

// afterFirstUse are etcd's families with labels that show only after an event that this test may not cause.
var afterFirstUse = regexp.MustCompile(`^etcd_(network_(active_|disconnected_|snapshot_|peer_\w+_(failures|bytes)_)|` +
	`server_(healthcheck|learner_promote_failures))`)

// checkTable: the tables in docs/reference/metrics.md have what is served, and nothing else.
func checkTable(t *testing.T, served families) {
	section, _, _ := strings.Cut(readPage(t, "docs/reference/metrics.md"), "\n## A proxy's metrics\n")
	documented := map[string]bool{}
	for _, line := range generated.MetricsOf(section) {
		documented[strings.Fields(line)[0]] = true
	}
	for _, name := range slices.Sorted(maps.Keys(served)) {
		ours := strings.HasPrefix(name, "pando_") || strings.HasPrefix(name, "etcd_")
		if ours && !documented[name] {
			t.Errorf("metrics.md does not explain %s", name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(documented)) {
		if served[name] == nil && !afterFirstUse.MatchString(name) {
			t.Errorf("metrics.md explains %s, which is not served", name)
		}
	}
}
