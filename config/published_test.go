package config

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func TestRecipesPublishOpenPortsOnlyOnLoopback(t *testing.T) {
	read := func(file string) []byte {
		text, err := os.ReadFile("../" + file)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	check := func(where, port string) {
		if !strings.HasPrefix(port, "127.0.0.1:") {
			t.Errorf("%s publishes %s without passwords, want 127.0.0.1", where, port)
		}
	}
	for _, file := range []string{"Dockerfile", "README.md", "docs/install.md"} {
		for _, match := range regexp.MustCompile(`docker run .*-p (\S+)`).FindAllSubmatch(read(file), -1) {
			check(file, string(match[1]))
		}
	}
	var compose struct {
		Services map[string]struct{ Ports, Profiles []string }
	}
	if err := yaml.Unmarshal(read("docker-compose.yml"), &compose); err != nil {
		t.Fatal(err)
	}
	for name, service := range compose.Services {
		if len(service.Profiles) == 0 { // the profile "secure" demands certificates
			check(name, service.Ports[0])
		}
	}
}
