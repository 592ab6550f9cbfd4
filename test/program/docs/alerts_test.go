package docs

import (
	"regexp"
	"strings"
	"testing"
)

// pageOfAlert finds a page of the manual, and its heading, in an alert's text.
var pageOfAlert = regexp.MustCompile(`(docs/[\w/-]+\.md)(?:#([\w-]+))?`)

func TestEachAlertSaysWhatToDo(t *testing.T) {
	alerts := strings.Split(readPage(t, "docs/alerts.yml"), "- alert: ")[1:]
	if len(alerts) == 0 {
		t.Fatal("no alert was found")
	}
	for _, alert := range alerts {
		name, _, _ := strings.Cut(alert, "\n")
		if !strings.Contains(alert, "description: ") {
			t.Errorf("%s has no description", name)
		}
		if strings.Contains(alert, "$value }}") {
			t.Errorf("%s prints its value without rounding it", name)
		}
		for _, place := range pageOfAlert.FindAllStringSubmatch(alert, -1) {
			headings := anchors(readPage(t, place[1]))
			if place[2] != "" && !headings[place[2]] {
				t.Errorf("%s names %s, and there is no such heading", name, place[0])
			}
		}
	}
}
