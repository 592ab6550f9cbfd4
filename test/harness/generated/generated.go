// Package generated keeps the sections of the manual that are made from the code. A test fails
// while its section is stale. `make docs` runs the tests called TestReferencePage with -rewrite.
package generated

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	dto "github.com/prometheus/client_model/go"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the generated sections of the manual")

// Section compares text with what a page has between "## heading" and the next heading of that level.
func Section(t *testing.T, page, heading, text string) {
	t.Helper()
	old, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	line := "\n## " + heading + "\n"
	before, rest, found := strings.Cut(string(old), line)
	if !found {
		t.Fatalf("%s has no heading %q", page, heading)
	}
	fresh := before + line + "\n" + strings.TrimSpace(text) + "\n"
	if next := strings.Index(rest, "\n## "); next >= 0 {
		fresh += rest[next:]
	}
	if fresh == string(old) {
		return
	}
	if !*rewrite {
		t.Errorf("%s: the section %q is stale; `make docs` rewrites it", page, heading)
	} else if err := os.WriteFile(page, []byte(fresh), 0o644); err != nil {
		t.Fatal(err)
	}
}

// Row is a line of a table.
func Row(cells ...string) string {
	line := "|"
	for _, cell := range cells {
		line += " " + strings.ReplaceAll(cell, "|", `\|`) + " |"
	}
	return line + "\n"
}

// Header begins a table.
func Header(titles ...string) string {
	return Row(titles...) + strings.Repeat("|---", len(titles)) + "|\n"
}

// Metrics is a table of families with their meanings.
func Metrics(families []*dto.MetricFamily) string {
	var rows []string
	for _, f := range families {
		kind, labels := shape(f)
		rows = append(rows, Row("`"+f.GetName()+"`", kind, labels, f.GetHelp()))
	}
	slices.Sort(rows)
	return Header("name", "type", "labels", "meaning") + strings.Join(rows, "")
}

// MetricList names families that need no explanation.
func MetricList(families []*dto.MetricFamily) string {
	var lines []string
	for _, f := range families {
		kind, labels := shape(f)
		line := fmt.Sprintf("%-65s %-10s %s", f.GetName(), kind, labels)
		lines = append(lines, strings.TrimSpace(line))
	}
	slices.Sort(lines)
	return "```\n" + strings.Join(lines, "\n") + "\n```\n"
}

// shape returns the type of a family, and the labels of its first sample.
func shape(f *dto.MetricFamily) (kind, labels string) {
	var names []string
	for _, l := range f.Metric[0].Label {
		names = append(names, l.GetName())
	}
	return strings.ToLower(f.GetType().String()), strings.Join(names, ", ")
}

// metricLine is a row of Metrics or a line of MetricList.
var metricLine = regexp.MustCompile("(?m)^[| `]*(\\w+_\\w+)[| `]+" +
	`(counter|gauge|histogram|summary)(?: \|)?([\w, ]*)`)

// MetricsOf returns "name type label, label" for each family that a page lists.
func MetricsOf(page string) []string {
	var lines []string
	for _, m := range metricLine.FindAllStringSubmatch(page, -1) {
		lines = append(lines, strings.TrimSpace(m[1]+" "+m[2]+" "+strings.TrimSpace(m[3])))
	}
	return lines
}
