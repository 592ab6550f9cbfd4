//go:build long

package join

import (
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestPrometheusScrapesAsTheManualSays(t *testing.T) {
	need.Test(t, need.Program("prometheus"))
	t.Parallel()
	m := managed.Start(t, 1)[0]
	dir, address := certify(t, m, "prometheus"), server.FreeAddr(t)
	job, _, _ := strings.Cut(manual.Block(t, "scrape-tls"), "targets: ")
	text := strings.ReplaceAll(job, "/etc/prometheus/pando", dir) + "targets: ['" + m.Options.Client + "']\nglobal: {scrape_interval: 2s}"
	must.Succeed(t, os.WriteFile(dir+"/prometheus.yml", []byte(text), 0o600))
	cmd := exec.Command("prometheus", "--config.file", dir+"/prometheus.yml", "--storage.tsdb.path", dir+"/data", "--web.listen-address", address)
	server.LaunchCommand(t, "Prometheus", cmd)
	server.Until(t, "a scrape", func() bool {
		_, answer := send(http.DefaultClient, http.MethodGet, "http://"+address+"/api/v1/query?query=etcd_server_has_leader", "")
		return strings.Contains(answer, `"job":"pando"`)
	})
}
