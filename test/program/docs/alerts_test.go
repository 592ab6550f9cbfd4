package docs

import (
	"regexp"
	"slices"
	"testing"
)

func TestEachAlertHasASection(t *testing.T) {
	names := func(page, pattern string) (found []string) {
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(readPage(t, page), -1) {
			found = append(found, match[1])
		}
		return found
	}
	alerts := names("docs/alerts.yml", `- alert: (\w+)`)
	sections := names("docs/reference/troubleshooting.md", `(?m)^### (Pando\w+)$`)
	if len(alerts) == 0 || !slices.Equal(alerts, sections) {
		t.Errorf("the alerts are\n%v\nbut troubleshooting.md explains\n%v", alerts, sections)
	}
}
