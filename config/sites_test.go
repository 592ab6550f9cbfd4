package config

import (
	"strings"
	"testing"
)

func TestSite(t *testing.T) {
	for given, want := range map[string]string{
		"eu-west-1a": "eu-west-1a", "1": "1", "DC_2.hall3": "DC_2.hall3", "Zürich": "Zürich", " fra\r": "fra", "": "",
	} {
		if got := must(t, []string{"PANDO_SITE=" + given}).Site; got != want {
			t.Errorf("%q is the site %q", given, got)
		}
	}
	for _, wrong := range []string{"a b", "a,b", "a=b", "--init", "a\nb", "\xff", strings.Repeat("a", 64)} {
		_, err := parse([]string{"--site", wrong}, nil)
		ended(t, err, 2, "a site is a name such as")
	}
}
