package keyfile_test

import (
	"strings"
	"testing"

	"pando/internal/cli/keyfile"
)

func TestOnlyNestingCountsAsDepthInTOML(t *testing.T) {
	t.Parallel()
	many := strings.Repeat("[{.", 5000)
	for _, text := range []string{
		`a = "\"` + many + `"`,
		`a = '\'` + "\nb = '" + many + "'",
		`a = """""` + "\n" + many + `""""` + "\nb = \"" + many + `"`,
		"a = ''\nb = '''it's\n" + many + "'''",
		"a = 1 # it's " + many,
		"a = [" + strings.Repeat("1.5, [2.5], {b.c = 1},", 5000) + "]",
		strings.Repeat("[[a.b]]\nc.d = 1.5\n", 5000),
	} {
		if _, err := keyfile.Parse([]byte(text)); err != nil {
			t.Errorf("%.40q: %v; want it to be read", text, err)
		}
	}
}
