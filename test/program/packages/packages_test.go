//go:build long

package packages

import (
	"bytes"
	"crypto/sha256"
	"debug/macho"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"pando/config"
	"pando/test/harness/environ"
	"pando/test/harness/must"
	"pando/test/harness/need"
)

// release runs `make release` for this machine and for a Mac, into a new folder.
func release(t *testing.T, umask string) string {
	t.Helper()
	dir := t.TempDir()
	cmd := exec.Command("sh", "-c", "umask "+umask+` && exec make -C "$1" release ARCHS="$2" MAC_ARCHS=arm64 DIST="$3" ALLOW_OLD_GO=yes`,
		"sh", root, runtime.GOARCH, dir)
	cmd.Env = environ.ForDownloads()
	must.Output(t, cmd)
	return dir
}

// one is the only file of a kind.
func one(t *testing.T, dir, pattern string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil || len(found) != 1 {
		t.Fatalf("%s: %q, %v", pattern, found, err)
	}
	return found[0]
}

// files are all below a folder, without the folders.
func files(t *testing.T, dir string) (all []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			all = append(all, strings.TrimPrefix(path, dir))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestRelease(t *testing.T) {
	need.Test(t, need.Program("dpkg-deb"))
	first, second := release(t, "022"), release(t, "077")
	for _, kind := range []string{"*linux*.tar.gz", "*.deb", "*.rpm", "*linux*.cdx.json", "SHA256SUMS"} {
		a, errA := os.ReadFile(one(t, first, kind))
		b, errB := os.ReadFile(one(t, second, kind))
		if errA != nil || errB != nil || !bytes.Equal(a, b) {
			t.Errorf("%s: two runs differ: %d and %d bytes, %v, %v", kind, len(a), len(b), errA, errB)
		}
	}
	must.Run(t, "sh", "-c", `cd "$1" && sha256sum --check --strict SHA256SUMS`, "sh", first)
	t.Run("deb", func(t *testing.T) { checkDebian(t, one(t, first, "*.deb")) })
	t.Run("archive", func(t *testing.T) {
		checkArchive(t, one(t, first, "*linux*.tar.gz"), one(t, first, "*linux*.cdx.json"))
	})
	t.Run("macOS", func(t *testing.T) {
		program := checkArchive(t, one(t, first, "*darwin_arm64.tar.gz"), one(t, first, "*darwin_arm64.cdx.json"))
		file, err := macho.NewFile(bytes.NewReader(program))
		if err != nil || file.Cpu != macho.CpuArm64 {
			t.Errorf("the program is not for Apple's processors: %v", err)
		}
	})
}

// checkDebian: the package has what it says, and its unit starts the program that it brings.
func checkDebian(t *testing.T, deb string) {
	dir := t.TempDir()
	must.Run(t, "dpkg-deb", "--raw-extract", deb, dir)
	want := []string{
		"/DEBIAN/control", "/DEBIAN/md5sums", "/DEBIAN/postinst", "/DEBIAN/postrm", "/DEBIAN/prerm",
		"/usr/bin/pando", "/usr/lib/systemd/system/pando.service",
		"/usr/share/doc/pando/CHANGELOG.md", "/usr/share/doc/pando/copyright", "/usr/share/pando/default",
		"/usr/share/doc/pando/README.md", "/usr/share/doc/pando/SECURITY.md", "/usr/share/man/man1/pando.1.gz",
		"/usr/share/bash-completion/completions/pando", "/usr/share/fish/vendor_completions.d/pando.fish",
		"/usr/share/zsh/vendor-completions/_pando",
		"/usr/share/doc/pando/client/example_test.go", "/usr/share/doc/pando/server/example_test.go",
		"/usr/share/doc/pando/client/example_lock_test.go",
	}
	for _, page := range files(t, root+"/docs") {
		if filepath.Ext(page) != ".go" {
			want = append(want, "/usr/share/doc/pando/docs"+page)
		}
	}
	slices.Sort(want)
	if got := slices.Sorted(slices.Values(files(t, dir))); !slices.Equal(got, want) {
		t.Errorf("files %q, want %q", got, want)
	}
	if got := must.Run(t, "dpkg-deb", "--field", deb, "Version"); strings.TrimSpace(got) != config.Version {
		t.Errorf("version %s", got)
	}
	for _, script := range []string{"postinst", "postrm", "prerm"} {
		must.Run(t, "sh", "-n", filepath.Join(dir, "DEBIAN", script))
	}
	if got := must.Run(t, filepath.Join(dir, "usr/bin/pando"), "version"); !regexp.MustCompile(`\APando ` + config.Version + `\ncommit  ([0-9a-f]{40}|not known)`).MatchString(got) {
		t.Errorf("pando version: %s", got)
	}
	unit, err := os.ReadFile(filepath.Join(dir, "usr/lib/systemd/system/pando.service"))
	if err != nil || !strings.Contains(string(unit), "\nExecStart=/usr/bin/pando ") {
		t.Errorf("%v, %s", err, unit)
	}
}

// checkArchive: the program in the archive is the one that the list of modules is about. It returns the program.
func checkArchive(t *testing.T, archive, list string) []byte {
	dir := t.TempDir()
	must.Run(t, "tar", "--extract", "--file", archive, "--directory", dir)
	checkLinks(t, filepath.Dir(one(t, dir, "*/docs")))
	must.Run(t, "bash", "-c", `. "$0" && complete -p pando`, one(t, dir, "*/completions/pando.bash"))
	checkManPage(t, must.Run(t, "cat", one(t, dir, "*/pando.1")))
	program, err := os.ReadFile(one(t, dir, "*/pando"))
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(list)
	if err != nil {
		t.Fatal(err)
	}
	var bill struct {
		Metadata struct {
			Component struct {
				Version string
				Hashes  []struct{ Content string }
			}
		}
		Components []struct{ Name string }
	}
	if err := json.Unmarshal(text, &bill); err != nil {
		t.Fatal(err)
	}
	about := bill.Metadata.Component
	if about.Version != config.Version || len(about.Hashes) != 1 || about.Hashes[0].Content != fmt.Sprintf("%x", sha256.Sum256(program)) {
		t.Errorf("the list is about %+v", about)
	}
	if len(bill.Components) < 20 {
		t.Errorf("only %d modules are listed", len(bill.Components))
	}
	return program
}

// checkLinks: the packaged manual links only to files that are packaged too.
func checkLinks(t *testing.T, dir string) {
	one(t, dir, "docs/clustering.md")
	link := regexp.MustCompile(`\]\(([\w./-]+)[#)]`)
	for page := range strings.FieldsSeq(must.Run(t, "find", dir, "-name", "*.md")) {
		for _, found := range link.FindAllSubmatch(must.Read(t, page), -1) {
			if _, err := os.Stat(filepath.Join(filepath.Dir(page), string(found[1]))); err != nil {
				t.Errorf("%s has a dead link: %v", page, err)
			}
		}
	}
}

// checkManPage: each part of the help has become entries.
func checkManPage(t *testing.T, page string) {
	page = strings.NewReplacer(`\&`, "", `\-`, "-").Replace(page)
	for _, entry := range []string{"get\n", "member remove\n", "token\n", "--endpoints <", "--data-dir <", "--init\n"} {
		if !strings.Contains(page, "\n.B "+entry) {
			t.Errorf("the man page has no entry %q", entry)
		}
	}
}

// TestChangelog: the changelog begins with this version.
func TestChangelog(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(root, "CHANGELOG.md"))
	if err != nil {
		t.Fatal(err)
	}
	newest := regexp.MustCompile(`(?m)^## (\S+)`).FindSubmatch(text)
	if newest == nil || string(newest[1]) != config.Version && string(newest[1]) != "Unreleased" {
		t.Errorf("the newest version is %q, not %s", newest, config.Version)
	}
}
