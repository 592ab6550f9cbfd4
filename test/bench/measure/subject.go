package measure

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"github.com/coreos/go-semver/semver"

	"pando/test/bench/record"
)

// Subject is a program that is measured: Pando, or an etcd.
type Subject struct {
	record.Subject
	path string
	args []string       // what it needs to serve the v2 API as Pando does by default
	etcd semver.Version // zero for Pando
}

// serving returns the subjects that have an API. Of those etcds that have v3 it returns the newest.
func serving(all []Subject, v3 bool) []Subject {
	newest, firstWithoutV2 := semver.Version{Major: 3}, semver.Version{Major: 3, Minor: 6}
	for _, s := range all {
		if newest.LessThan(s.etcd) {
			newest = s.etcd
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(s Subject) bool {
		if v3 {
			return s.etcd.Major > 0 && s.etcd != newest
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
		pando = strings.TrimSpace(pando + " " + said["Git SHA"]) // which many builds of one version have to be told apart by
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
