package arch

import (
	"io/fs"
	"os"
	"regexp"
	"testing"
)

// RHEL 7 has systemd 219, which lacks the option --value, and times out at once after "infinity".
func TestNothingUsesWhatSystemd219Lacks(t *testing.T) {
	tooNew := regexp.MustCompile(`systemctl .*--value\b|Timeout\w*Sec=infinity`)
	for _, pattern := range []string{"docs/*.service", "docs/*.md", "docs/reference/*.md", "packaging/*.sh"} {
		names, err := fs.Glob(os.DirFS(root), pattern)
		if len(names) == 0 {
			t.Errorf("no file matches %s: %v", pattern, err)
		}
		for _, name := range names {
			for _, use := range tooNew.FindAllString(readText(t, name), -1) {
				t.Errorf("%s has %q", name, use)
			}
		}
	}
}
