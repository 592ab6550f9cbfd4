//go:build long

package docs

import (
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"testing"

	"pando/test/harness/need"
)

func promtool(t *testing.T, args ...string) {
	t.Helper()
	need.Full(t) // CI does not install Prometheus
	need.Test(t, need.Program("promtool"))
	if out, err := exec.Command("promtool", args...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

func TestAlertsFire(t *testing.T) { promtool(t, "test", "rules", "testdata/alerts_test.yml") }

// TestDashboardIsPromQL hands the panels' expressions to promtool as recording rules.
func TestDashboardIsPromQL(t *testing.T) {
	text, err := os.ReadFile("../../../docs/grafana-dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	var dashboard struct{ Panels any }
	if err := json.Unmarshal(text, &dashboard); err != nil {
		t.Fatal(err)
	}
	var rules []map[string]string
	for _, e := range expressions(dashboard.Panels) {
		rules = append(rules, map[string]string{"record": "panel", "expr": strings.ReplaceAll(e, "$__rate_interval", "1m")})
	}
	text, _ = json.Marshal(map[string]any{"groups": []any{map[string]any{"name": "dashboard", "rules": rules}}})
	file := t.TempDir() + "/rules.yml"
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	promtool(t, "check", "rules", "--lint=none", file)
}
