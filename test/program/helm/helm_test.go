//go:build long

package helm

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"go.uber.org/zap/zapcore"

	"pando/config"
	"pando/test/harness/need"
)

func TestMain(m *testing.M) {
	lack := need.Kubernetes("helm")
	if lack != "" && need.Program("micromamba") != "" {
		os.Exit(need.Excuse(lack))
	}
	os.Exit(need.Suite(m, lack))
}

// helm runs a command on the chart with a file of values. It talks to no cluster.
func helm(t *testing.T, command, values string) (string, error) {
	if !strings.Contains(values, "image:") {
		values += "\nimage: {repository: 'registry.example:5000/pando'}"
	}
	cmd := exec.CommandContext(t.Context(), "helm", append(strings.Fields(command), "../../../packaging/helm/pando", "--values", "-")...)
	cmd.Stdin, cmd.Env = strings.NewReader(values), []string{"HOME=" + t.TempDir()}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestChartRenders(t *testing.T) {
	for values, want := range map[string]string{
		"":                       "registry.example:5000/pando:" + config.Version,
		"replicas: 1":            "replicas: 1",
		"replicas: '5'":          "db-pando-4=http://db-pando-4.db-pando-peers.prod.svc.cluster.local:2380",
		"antiAffinity: required": "requiredDuringScheduling",
		"tls: {secretName: s}":   "db-pando-0=https://",
		"tls: {secretName: s, clientCertAuth: false}":                      "PANDO_PEER_CLIENT_CERT_AUTH",
		"image: {repository: 'pando@sha256:12'}":                           `"pando@sha256:12"`,
		"settings: {quota-backend-bytes: 8589934592, ui: off}":             `"8589934592"`,
		"settings: {--cors: ['http://a', 'http://b'], ETCD_MAX_WALS: 0}":   `"http://a,http://b"`,
		"podLabels: {app.kubernetes.io/name: other, a: b}":                 "a: b\n        app.kubernetes.io/instance: db\n        app.kubernetes.io/name: pando",
		"tolerations: [{key: a}]\nextraVolumes: [{name: b, emptyDir: {}}]": `tolerations: [{"key":"a"}]`,
	} {
		t.Run(values, func(t *testing.T) {
			if out, err := helm(t, "lint --strict", values); err != nil {
				t.Errorf("%v: %s", err, out)
			}
			out, err := helm(t, "template db --namespace prod", values)
			if err != nil || !strings.Contains(out, want) {
				t.Fatalf("%v, or no %q in\n%s", err, want, out)
			}
			checkVariables(t, out)
		})
	}
}

// checkVariables expects the server to take a pod's variables without a warning.
func checkVariables(t *testing.T, manifests string) {
	t.Setenv("PANDO_NAME", "db-pando-0")
	variables := regexp.MustCompile(`name: (PANDO_\w+)\s+value: "(.*)"`).FindAllStringSubmatch(manifests, -1)
	for _, v := range variables {
		t.Setenv(v[1], strings.ReplaceAll(v[2], "$(PANDO_NAME)", "db-pando-0"))
	}
	c, err := config.Parse(nil)
	if err != nil || c.DataDir != "/data/pando" {
		t.Fatalf("%v with %q", err, variables)
	}
	for _, note := range c.Notes {
		for _, v := range variables {
			if note.Level >= zapcore.WarnLevel && strings.Contains(note.Text, v[1]) {
				t.Error(note.Text)
			}
		}
	}
}

func TestChartRefuses(t *testing.T) {
	for values, want := range map[string]string{
		"image: {}":                              "image.repository is required",
		"image: {repository: 'a:1', tag: '2'}":   "has a tag",
		"image: {repository: a, tag: 1.10}":      "tag",
		"replicas: 2":                            "replicas",
		"replicaCount: 5":                        "replicaCount",
		"tls: {enabled: true}":                   "enabled",
		"tls: {clientCertAuth: true}":            "clientCertAuth",
		"persistence: {size: 8}":                 "size",
		"dataDir: /tmp/pando":                    "dataDir",
		"settings: {init: true}":                 "all pods",
		"settings: {PANDO_FORCE_NEW_CLUSTER: 1}": "all pods",
		"settings: {repair: false}":              "set already",
		"settings: {client-cert-auth: true}":     "tls.secretName",
		"settings: {quotaBackendBytes: 1}":       "like a flag",
	} {
		if out, err := helm(t, "template db", values); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: %v, or no %q in\n%s", values, err, want, out)
		}
	}
}
