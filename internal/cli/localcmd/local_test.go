package localcmd

import (
	"strings"
	"testing"
)

// Lines arrive whole up to longestLine, and beyond it with a mark; the last one needs no end.
func TestEachLine(t *testing.T) {
	long := strings.Repeat("l", longestLine)
	for text, want := range map[string][]string{
		"":                         nil,
		"one\ntwo\r\n\nlast":       {"one", "two", "", "last"},
		long[:100_000] + "\nnext":  {long[:100_000], "next"},
		long + "\nnext\n":          {long, "next"},
		long + "1234567\nnext\n":   {long + "... (cut: 7 more bytes)", "next"},
		long + long + "\r\nnext\n": {long + "... (cut: 1048576 more bytes)", "next"},
	} {
		var got []string
		if err := eachLine(strings.NewReader(text), func(line string) { got = append(got, line) }); err != nil {
			t.Error(err)
		}
		if strings.Join(got, "\n") != strings.Join(want, "\n") || len(got) != len(want) {
			t.Errorf("%.20q (%d bytes): %d lines, want %d: %.40q", text, len(text), len(got), len(want), got)
		}
	}
}
