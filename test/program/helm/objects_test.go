//go:build long

package helm

import (
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"pando/config"
	"pando/test/harness/must"
)

func render(t *testing.T, dir, flags, values string) string {
	t.Helper()
	out, err := helmOn(t, dir, "template db --namespace prod "+flags, values)
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return out
}

func read(t *testing.T, file string) string {
	t.Helper()
	return string(must.Read(t, file))
}

func decode[T any](t *testing.T, text string) (value T) {
	t.Helper()
	must.Succeed(t, yaml.Unmarshal([]byte(text), &value))
	return value
}

// specOf returns the spec of the first object of a kind.
func specOf[T any](t *testing.T, manifests, kind string) T {
	t.Helper()
	_, object, found := strings.Cut(manifests, "\nkind: "+kind+"\n")
	if !found {
		t.Fatalf("there is no %s in\n%s", kind, manifests)
	}
	return decode[struct{ Spec T }](t, object).Spec
}

type pod struct {
	Affinity        map[string]map[string][]any
	SecurityContext map[string]any `yaml:"securityContext"`
	Containers      []struct {
		Env []struct{ Name, Value string }
	}
}

func podOf(t *testing.T, manifests string) pod {
	t.Helper()
	return specOf[struct{ Template struct{ Spec pod } }](t, manifests, "StatefulSet").Template.Spec
}

// With --reuse-values, the defaults of the installed release replace the chart's.
func TestDefaultsOfRelease12Suffice(t *testing.T) {
	reused := t.TempDir()
	const script = `cp -rL "$0"/. "$1" && cp testdata/defaults-1.2.0.yaml "$1"/values.yaml`
	must.Run(t, "sh", "-c", script, chart, reused)
	for _, values := range []string{"", read(t, "testdata/values.yaml")} {
		got, want := render(t, reused, "", values), render(t, chart, "", values)
		if got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
}

func TestOpenShiftAssignsTheIDs(t *testing.T) {
	const openShift = "--api-versions security.openshift.io/v1 "
	for flags, want := range map[string][3]any{
		"":                                  {65532, 65532, 65532},
		openShift:                           {},
		"--set openShift=true":              {},
		openShift + "--set openShift=false": {65532, 65532, 65532},
		openShift + "--set podSecurityContext.runAsUser=1000660000": {1000660000},
	} {
		c := podOf(t, render(t, chart, flags, "")).SecurityContext
		got := [3]any{c["runAsUser"], c["runAsGroup"], c["fsGroup"]}
		if got != want || c["runAsNonRoot"] != true {
			t.Errorf("%q gives %v", flags, c)
		}
	}
}

func TestAffinityStillKeepsMembersApart(t *testing.T) {
	const required = "requiredDuringSchedulingIgnoredDuringExecution"
	const values = "affinity: {podAntiAffinity: {" + required + ": [{topologyKey: zone}]}}"
	affinity := podOf(t, render(t, chart, "--set antiAffinity=required", values)).Affinity
	if len(affinity["podAntiAffinity"][required]) != 2 {
		t.Errorf("a term is missing in %v", affinity)
	}
}

func TestNetworkPolicyKeepsThePeerPortForMembers(t *testing.T) {
	type policy struct {
		Ingress []struct {
			Ports []struct{ Port int }
			From  []map[string]map[string]map[string]string
		}
	}
	manifests := render(t, chart, "", read(t, "testdata/values.yaml"))
	admitted := map[int]string{}
	for _, rule := range specOf[policy](t, manifests, "NetworkPolicy").Ingress {
		who := "everybody"
		if len(rule.From) > 0 {
			labels := rule.From[0]["podSelector"]["matchLabels"]
			who = labels["app.kubernetes.io/instance"] + labels["app"]
		}
		for _, p := range rule.Ports {
			admitted[p.Port] += " " + who
		}
	}
	if admitted[2379] != " db patroni" || admitted[2380] != " db" || admitted[2381] != " everybody" {
		t.Errorf("the policy admits %v", admitted)
	}
}

func TestPackageHasTheAlertsOfTheManual(t *testing.T) {
	dir := t.TempDir()
	must.Run(t, "helm", "package", chart, "--destination", dir)
	archive := filepath.Join(dir, "pando-"+config.Version+".tgz")
	manifests := render(t, archive, "", read(t, "testdata/values.yaml"))
	if !strings.Contains(manifests, `targetLabel: job, replacement: "prod/store"`) {
		t.Error("the ServiceMonitor does not set the job")
	}
	type alerts struct {
		Groups []struct {
			Rules []struct{ Alert, Expr string }
		}
	}
	rules := specOf[alerts](t, manifests, "PrometheusRule").Groups[0].Rules
	want := strings.Count(read(t, "../../../docs/alerts.yml"), "- alert:") - 1 // one is disabled
	if len(rules) != want {
		t.Errorf("there are %d alerts, want %d", len(rules), want)
	}
	for _, rule := range rules {
		selectors := strings.Count(rule.Expr, `job="prod/store"`)
		if selectors == 0 || selectors != strings.Count(rule.Expr, "{") {
			t.Errorf("%s is not limited to this cluster: %s", rule.Alert, rule.Expr)
		}
	}
}

func TestReadmeHasEveryValue(t *testing.T) {
	type schema struct {
		Description string // only a parent chart's values have one
		Properties  map[string]schema
	}
	readme := read(t, chart+"/README.md")
	var check func(prefix string, s schema)
	check = func(prefix string, s schema) {
		for name, value := range s.Properties {
			if value.Description != "" || strings.Contains(readme, "`"+prefix+name+"`") {
				continue
			}
			if value.Properties == nil {
				t.Errorf("%s%s is missing", prefix, name)
			}
			check(prefix+name+".", value)
		}
	}
	check("", decode[schema](t, read(t, chart+"/values.schema.json")))
}
