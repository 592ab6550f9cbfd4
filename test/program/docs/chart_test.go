package docs

import (
	"io/fs"
	"path/filepath"
	"testing"

	"pando/test/harness/must"
)

// Flux drops the symbolic links of a chart, and the server can embed none, so each has its own file.
func TestChartHasTheAlerts(t *testing.T) {
	if readPage(t, "packaging/helm/pando/alerts.yml") != readPage(t, "docs/alerts.yml") {
		t.Error("the chart's alerts.yml is stale: run make docs")
	}
	must.Succeed(t, filepath.WalkDir(root+"/packaging/helm", func(name string, e fs.DirEntry, err error) error {
		if err == nil && e.Type() == fs.ModeSymlink {
			t.Errorf("%s is a symbolic link", name)
		}
		return err
	}))
}
