package config

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// placeholders are what a shell or a template engine replaces. They are still there in a value that
// comes from an env file, a unit file or the arguments of a container.
var placeholders = []struct {
	found *regexp.Regexp
	text  string
}{
	{regexp.MustCompile(`\$\([^)]*\)|` + "`[^`]+`"),
		"contains an unexpanded shell command or Kubernetes variable, such as $(hostname). Write the result"},
	{regexp.MustCompile(`\{\{.*\}\}`),
		"contains an unfilled template field, such as {{ name }}. Write the value itself"},
	{regexp.MustCompile(`\$\{[^}]*\}|\$[A-Za-z_]\w*`),
		"contains a variable, such as ${HOSTNAME}, which is not expanded here. Write the value itself"},
	{regexp.MustCompile(`<[^<>]+>`),
		"contains a placeholder from an example, such as <IP>. Write the value itself"},
}

// specifier is one of systemd's, as %H for the host. An IPv6 address in brackets may end with one letter too: its interface.
var specifier = regexp.MustCompile(`%[A-Za-z]($|[^\w\]])`)

// checkExpanded refuses a value that was meant to be replaced: nobody would look for the data in a
// directory of that very name, and no client finds such an address. A path that exists is accepted.
// Names and tokens work with any text, so that a member which already has such a one only gets a
// warning.
func (f *flags) checkExpanded(flagName, text string) error {
	problem := unexpanded(flagName, text)
	switch {
	case problem == "", isPath(flagName) && exists(text):
		return nil
	case flagName == "name" || flagName == "initial-cluster-token":
		f.remark(flagName, "the value "+problem)
		return nil
	}
	return errors.New("it " + problem)
}

func unexpanded(flagName, text string) string {
	path := isPath(flagName)
	if path && strings.HasPrefix(text, "~") {
		return "begins with ~, which only a shell replaces by the home directory. Write the whole path, as in " + homePath()
	}
	text = withoutUsers(text) // a password may hold anything
	if specifier.MatchString(text) {
		return "contains a systemd specifier, such as %H, which works only in a unit file. Write the value itself"
	}
	for _, p := range placeholders {
		if p.found.MatchString(text) {
			return p.text
		}
	}
	return ""
}

// homePath is an example of a path below the home directory.
func homePath() string {
	home, err := os.UserHomeDir()
	if err != nil {
		home = "/home/me"
	}
	return filepath.Join(home, "pando")
}
