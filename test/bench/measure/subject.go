package measure

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"github.com/coreos/go-semver/semver"

	"pando/test/bench/record"
	"pando/test/harness/server"
)

// Subject is a program that is measured: Pando, or an etcd.
type Subject struct {
	record.Subject
	path string
	args []string       // what it needs to serve the v2 API as Pando does by default
	etcd semver.Version // zero for Pando
}

func (s Subject) isEtcd() bool    { return s.etcd.Major > 0 }
func (s Subject) isRelease() bool { return !s.isEtcd() && s.Name != record.Pando }

// LastRelease returns the path of the last release's binary, which it builds from git's history once.
func LastRelease() (path string, err error) {
	if failed := attempt(func() { path = server.LastRelease(&owner{}) }); failed != "" {
		return "", fmt.Errorf("the last release: %s", failed)
	}
	return path, nil
}

// serving returns the subjects that have an API.
func serving(all []Subject, v3 bool) []Subject {
	firstWithoutV2 := semver.Version{Major: 3, Minor: 6}
	return slices.DeleteFunc(slices.Clone(all), func(s Subject) bool {
		if v3 {
			return s.etcd.Major == 2
		}
		return !s.etcd.LessThan(firstWithoutV2)
	})
}

// hasFlag reports whether the subject's help names a flag.
func (s Subject) hasFlag(flag string) bool {
	help, _ := exec.Command(s.path, "--help").CombinedOutput() // some end with a status
	return strings.Contains(string(help), flag)
}

// NewSubject asks a binary what it is. The name is that of the product with the first two numbers of the version; of Pando,
// only the one from the checkout goes without its version.
func NewSubject(path string, checkout bool) (Subject, error) {
	out, err := exec.Command(path, "--version").Output()
	if err != nil {
		return Subject{}, fmt.Errorf("%s --version: %w", path, err)
	}
	said := map[string]string{}
	for line := range strings.Lines(string(out)) {
		if key, value, ok := strings.Cut(strings.TrimSpace(line), ": "); ok {
			said[key] = value
		}
	}
	s := Subject{path: path}
	s.Version = fmt.Sprintf("%s (%s)", said["etcd Version"], said["Go Version"])
	if pando, ok := said["Pando Version"]; ok {
		if commit := said["Git SHA"]; commit != "" && commit != "Not provided" {
			pando += " " + commit // which tells builds of one version apart
		}
		s.Name, s.Version = record.Pando, fmt.Sprintf("%s (%s)", pando, said["Go Version"])
		if !checkout {
			s.Name += " " + pando
		}
		return s, nil
	}
	if err := s.etcd.Set(said["etcd Version"]); err != nil || checkout {
		return s, fmt.Errorf("%s is not what was expected, but says\n%s", path, out)
	}
	s.Name = fmt.Sprintf("etcd %d.%d", s.etcd.Major, s.etcd.Minor)
	if s.etcd.Major == 3 {
		s.args = []string{"--enable-v2"}
	}
	return s, nil
}
