package urls

import "testing"

func TestWithoutPassword(t *testing.T) {
	for text, want := range map[string]string{
		"":                     "",
		"http://h:1/a":         "http://h:1/a",
		"http://me@h:1":        "http://me@h:1",
		"http://h/a:b@c":       "http://h/a:b@c",
		"http://me:pw@h:1/a":   "http://me:xxxxx@h:1/a",
		"http://me:p w/@'@h:1": "http://me:xxxxx@h:1",
		"me:p://w@h:1":         "me:xxxxx@h:1",
	} {
		if got := WithoutPassword(text); got != want {
			t.Errorf("%q is shown as %q, want %q", text, got, want)
		}
	}
}
