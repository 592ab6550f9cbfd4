package store

import (
	"fmt"
	"os"
	"regexp"
	"testing"
)

func TestTheManualHasARemedyForEachCode(t *testing.T) {
	const page = "docs/reference/api.md"
	text, err := os.ReadFile("../" + page)
	if err != nil {
		t.Fatal(err)
	}
	for code, e := range codes {
		row := fmt.Sprintf(`(?m)^\| %d \| [^|]*%d[^|]* \| %s \| [^|]+ \|$`, code, e.status, regexp.QuoteMeta(e.message))
		if !regexp.MustCompile(row).Match(text) {
			t.Errorf("%s has no row with the code %d, the status %d, %q and a remedy", page, code, e.status, e.message)
		}
	}
}
