package docs

import (
	"strings"
	"testing"

	"pando/test/harness/server"
)

func TestChangelogIsServedWithTheManual(t *testing.T) {
	manual := server.Start(t, server.Options{}).Endpoint + "/ui/manual/"
	for page, links := range map[string][]string{
		"reference/older-versions.md": {`href="../CHANGELOG.md"`},
		"CHANGELOG.md":                {`id="coming-from-114"`, `href="reference/older-versions.md#after-transactions"`},
	} {
		text := server.Get(t, manual+page)
		for _, link := range links {
			if !strings.Contains(text, link) {
				t.Errorf("%s lacks %s", page, link)
			}
		}
	}
}
