package page

import (
	"fmt"
	"os"
	"regexp"

	"pando/test/bench/record"
)

// headlineTable is found by its first cell.
var headlineTable = regexp.MustCompile(`(?m)^\| on \w+ cores.*\n(\|.*\n)+`)

// WriteHeadlines replaces the table of figures in the README, if any of them was measured.
func WriteHeadlines(r *record.Record, readme string) error {
	text, err := os.ReadFile(readme)
	if err != nil {
		return err
	}
	if !headlineTable.Match(text) {
		return fmt.Errorf("%s has no table that begins with \"| on N cores\"", readme)
	}
	head := fmt.Sprintf("on %d cores, with 64 clients; CPU is per request", r.Latest().Machine.Cores)
	table := newView(r).figures(head, headlines, unit.median)
	if table == "" {
		return nil
	}
	return os.WriteFile(readme, headlineTable.ReplaceAllLiteral(text, []byte(table)), 0o644)
}
