//go:build long

package helm

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"go.uber.org/zap/zapcore"

	"pando/config"
	"pando/test/harness/need"
)

func TestMain(m *testing.M) {
	os.Exit(need.Suite(m, need.Kubernetes("helm")))
}

const chart = "../../../packaging/helm/pando"

// helm runs a command on the chart with a file of values. It talks to no cluster.
func helm(t *testing.T, command, values string) (string, error) {
	return helmOn(t, chart, command, values)
}

func helmOn(t *testing.T, dir, command, values string) (string, error) {
	if !strings.Contains(values, "image:") {
		values += "\nimage: {repository: 'registry.example:5000/pando'}"
	}
	cmd := exec.CommandContext(t.Context(), "helm", append(strings.Fields(command), dir, "--values", "-")...)
	cmd.Stdin, cmd.Env = strings.NewReader(values), []string{"HOME=" + t.TempDir()}
	var complaints strings.Builder
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err != nil {
		return string(out) + complaints.String(), err
	}
	return string(out), nil
}

func TestChartRenders(t *testing.T) {
	for values, want := range map[string]string{
		"":                       "registry.example:5000/pando:" + config.Version,
		"replicas: 1":            "replicas: 1",
		"replicas: '5'":          "db-pando-4=http://db-pando-4.db-pando-peers.prod.svc.cluster.local:2380",
		"antiAffinity: required": "requiredDuringScheduling",
		"tls: {secretName: s}":   "db-pando-0=https://",
		"tls: {secretName: s, clientCertAuth: false}":                      "PANDO_PEER_CLIENT_CERT_AUTH",
		"image: {repository: 'pando@sha256:12'}":                           "image: pando@sha256:12\n",
		"settings: {quota-backend-bytes: 8589934592, ui: off}":             `"8589934592"`,
		"settings: {--cors: ['http://a', 'http://b'], ETCD_MAX_WALS: 0}":   "value: http://a,http://b",
		"podLabels: {app.kubernetes.io/name: other, a: b}":                 "a: b\n        app.kubernetes.io/instance: db\n        app.kubernetes.io/name: pando",
		"tolerations: [{key: a}]\nextraVolumes: [{name: b, emptyDir: {}}]": "tolerations:\n      - key: a",

		"image: {repository: a, tag: 4136391}":        "image: a:4136391\n",
		"image: {repository: a, tag: '1.10'}":         "image: a:1.10\n",
		"nameOverride: kv":                            "db-kv-0=http://db-kv-0.db-kv-peers.",
		"fullnameOverride: kv":                        " kv-0=http://kv-0.kv-peers.",
		"serviceAccount: {name: app}":                 "serviceAccountName: app",
		"extraEnv: [{name: ETCDCTL_API, value: '2'}]": `value: "2"`,
		"extraEnvFrom: [{secretRef: {name: aws}}]":    "name: aws",

		"backup: {url: 's3://b/p', secretName: s, restore: 2025-03-04 05:06:07+0530}": "05:06:07+0530",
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
	variables := podOf(t, manifests).Containers[0].Env[1:]
	for _, v := range variables {
		t.Setenv(v.Name, strings.ReplaceAll(v.Value, "$(PANDO_NAME)", "db-pando-0"))
	}
	c, err := config.Parse(nil)
	if err != nil || c.DataDir != "/data/pando" {
		t.Fatalf("%v with %q", err, variables)
	}
	for _, note := range c.Notes {
		for _, v := range variables {
			if note.Level >= zapcore.WarnLevel && strings.Contains(note.Text, v.Name) {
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

		"image: {repository: a, tag: 2.0}":                  "in quotes",
		"image: {repository: a, tag: 12345678901234567890}": "in quotes",
		"fullnameOverride: a.b":                             "another fullnameOverride",
		"extraEnv: [{name: PANDO_INIT, value: 'true'}]":     "all pods",
		"extraEnv: [{name: ETCD_DATA_DIR, value: /tmp}]":    "set already",
		"serviceAccount: {annotations: {a: b}}":             "serviceAccount.create",
		"backup: {url: 's3://b/p'}":                         "needs backup.secretName",
		"backup: {url: b/p, secretName: s}":                 "s3://BUCKET",
		"backup: {url: 's3://id:a/b@b/p', secretName: s}":   "has credentials",
		"backup: {restore: latest}":                         "needs backup.url",

		"backup: {url: 's3://b/p', secretName: s, restore: newest}":       "restore",
		"metrics: {prometheusRule: {enabled: true, disabledAlerts: [X]}}": "no alert X",
	} {
		if out, err := helm(t, "template db", values); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: %v, or no %q in\n%s", values, err, want, out)
		}
	}
}
