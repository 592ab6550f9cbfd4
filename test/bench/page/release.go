package page

import (
	"fmt"
	"slices"
	"strings"

	"pando/test/bench/record"
)

// The verdicts on a row's share of an earlier Pando's figure.
const (
	worse   = "**worse**"
	unclear = "unclear"
)

// verdict is "" for a share that is no cause for concern. One of two equal programs loses six rounds
// in a row once in 64 runs. With fewer rounds that is common, so each has to be lost clearly.
func verdict(share record.Spread) string {
	switch {
	case share.Rounds >= 6 && share.Low > 1 && share.Median > 1.05, share.Rounds >= 2 && share.Least > 1.1:
		return worse
	case share.Median > 1.1:
		return unclear
	}
	return ""
}

// releases are the other Pandos that were measured, the last release first.
func (v *view) releases() []string {
	return slices.DeleteFunc(slices.Clone(v.subjects), func(s string) bool { return !strings.HasPrefix(s, record.Pando+" ") })
}

// LastRelease names the releases with which the stored runs were compared, or returns "".
func (v *view) LastRelease() string { return strings.Join(v.releases(), " or ") }

// Regressions names the rows that are worse than in the other Pandos that were measured.
func (v *view) Regressions() string {
	var parts []string
	for _, release := range v.releases() {
		t, compared := newTable("row", "measure", "ratio", "verdict"), 0
		for _, r := range allRows() {
			share := v.Ratio(record.Pando, release, v.figure(r.measure, r.value))
			compared += min(share.Rounds, 1)
			if said := verdict(share); said != "" {
				t.add(v.title(r), "`"+r.measure+"`", number.spread(share), said)
			}
		}
		found := " None is worse.\n"
		if text := t.String(); text != "" {
			found = "\n\n" + text
		}
		parts = append(parts, fmt.Sprintf("Rows compared with %s: %d.%s", release, compared, found))
	}
	if parts == nil {
		return "No earlier release was measured.\n"
	}
	return strings.Join(parts, "\n")
}
