package packages

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/need"
)

const root = "../../.."

// datedRepository makes a repository whose last commit ends the release 2.1.0.
const datedRepository = `
cp -R "$SOURCE/Makefile" "$SOURCE/packaging" .
mkdir config
echo 'const Version = "2.1.0"' >config/version.go
printf 'version: 2.1.0\nappVersion: 2.1.0\n' >packaging/helm/pando/Chart.yaml
echo '## 2.1.0 - unreleased' >CHANGELOG.md
commit() { git add . && git -c user.name=test -c user.email=test@example.com commit -qm change; }
git init -q && commit
printf '# Changelog\n\n## 2.1.0 - 2027-02-03\n\nThis release is commit \140%.8s\140.\n### Added\n## 2.0.0 - 2027-01-02\nOld.\n' \
	"$(git rev-parse HEAD)" >CHANGELOG.md
commit
edit() { sed "$1" "$2" >edited && mv edited "$2" && commit; }
export TAG=v2.1.0
`

// inDatedRepository runs a script in a new datedRepository.
func inDatedRepository(t *testing.T, script string) (string, error) {
	t.Helper()
	need.Test(t, need.Program("git", "make"))
	source, err := filepath.Abs(root)
	must.Succeed(t, err)
	cmd := exec.Command("sh", "-ec", datedRepository+script)
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "SOURCE=" + source}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestTagIsAccepted(t *testing.T) {
	for _, change := range []string{"", "mkdir docs; echo Text. >docs/page.md; commit"} {
		if out, err := inDatedRepository(t, change+"\nmake check-tag"); err != nil {
			t.Errorf("after %q: %v, %s", change, err, out)
		}
	}
}

func TestTagIsRefused(t *testing.T) {
	for script, reason := range map[string]string{
		"TAG=v2.1.1 make check-tag":        "needs v2.1.0",
		"TAG=2.1.0 make publish-registry":  "needs v2.1.0",
		"TAG=v2.1.0-rc make publish-files": "needs v2.1.0",

		"git checkout -q HEAD^; make check-tag":                                       "no dated section for 2.1.0",
		"edit '/^This release/d' CHANGELOG.md; make check-tag":                        "does not name the commit",
		"edit 's/commit `[0-9a-f]*/commit `0123abcd/' CHANGELOG.md; make check-tag":   "not in this checkout's history",
		"edit '/^app/s/2.1.0/2.0.0/' packaging/helm/pando/Chart.yaml; make check-tag": "appVersion in Chart.yaml",
		"touch untested.go; commit; make check-tag":                                   "\nuntested.go\n",
	} {
		if out, err := inDatedRepository(t, script); err == nil || !strings.Contains(out, reason) {
			t.Errorf("%s: %v, and no %q in: %s", script, err, reason, out)
		}
	}
}

func TestNotesAreOneSection(t *testing.T) {
	for version, want := range map[string]string{
		"2.1.0": "^\nThis release is commit `\\w{8}`.\n### Added\n$",
		"2.0.0": "^Old.\n$",
	} {
		out, err := inDatedRepository(t, "packaging/notes.sh "+version)
		if err != nil || !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("%s: %v, %q", version, err, out)
		}
	}
}

// TestGuideFindsTheNewestRelease: the clone is older than the release, and the next work has begun.
// That work has removed an earlier release's section.
func TestGuideFindsTheNewestRelease(t *testing.T) {
	out, err := inDatedRepository(t, `
		release=$(git rev-parse HEAD)
		git reset -q --hard HEAD^
		git clone -q . .git/clone
		git reset -q --hard "$release"
		edit 's/^# Changelog/## 2.2.0 - unreleased/' CHANGELOG.md
		edit '/^## 2.0.0/d' CHANGELOG.md
		cd .git/clone
		`+manual.Block(t, "newest-release")+`
		test "$(git rev-parse HEAD)" = "$release"`)
	if err != nil {
		t.Errorf("%v, %s", err, out)
	}
}
