package keyfile_test

import (
	"slices"
	"strings"
	"testing"

	"pando/internal/cli/keyfile"
	"pando/internal/security/policy"
	"pando/test/harness/must"
)

func inYAML(list string) string { return "roles:\n  app:\n    read: " + list + "\n" }
func inJSON(list string) string { return `{"roles":{"app":{"read":` + list + "}}}" }

func TestAccessFileInEachFormat(t *testing.T) {
	for _, text := range []string{
		inYAML("[/a/, /b/] # two"),
		inYAML("\n      - /a/\n      - '/b/'"),
		inJSON(`["\/a\/", "\u002fb/"]`),
		inJSON("[\n\"/a/\",\n// the settings\n\"/b/\",\n]"),
		"/* access */\n" + inJSON(`["/a/", /* "/old/", */ "/b/"]`),
		inJSON("[/a/, '/b/']"),
		"{\n  roles: {app: {read: [/a/, /b/]}}\n}",
		"[roles.app]\nread = [\"/a/\", \"/b/\"]\n",
	} {
		f, err := keyfile.ParseAccess([]byte(text))
		if got := f.Roles["app"].Read; err != nil || !slices.Equal(got, []string{"/a/", "/b/"}) {
			t.Errorf("%s\ngives %q, %v", text, got, err)
		}
	}
}

func TestSlipInAListOfPathsIsRefused(t *testing.T) {
	for text, line := range map[string]string{
		inYAML("\n      - /a/\n        /b/"):         "line 4:",
		inYAML("\n      - /a/\n        - /b/"):       "line 4:",
		inYAML("\n      - /a/,/b/"):                  "line 4:",
		inYAML("\n      - /a/,\n      - /b/"):        "line 4:",
		inYAML("\n      - |\n        /a/"):           "line 4:",
		inYAML("[/a/ /b/]"):                          "line 3:",
		inYAML("[/a/;/b/]"):                          "line 3:",
		inYAML("[/a/，/b/]"):                          "line 3:",
		inYAML("[/a/,\u00a0/b/]"):                    "line 3:",
		inYAML("[/a/\u200b]"):                        "line 3:",
		inYAML("[“/a/”]"):                            "line 3:",
		inYAML(`[/a/"]`):                             "line 3:",
		inYAML("[/a/']"):                             "line 3:",
		"roles:\n  app: {v2: {read: [/a /b]}}":       "line 2:",
		"roles:\n  app: {v3: {read: [[/a /b, /c]]}}": "line 2:",
		inJSON("['/a/',\n// old\n'/b/']"):            "line 2:",
		inJSON("[\"/a/\"\n\"/b/\"]"):                 "line 2:",
		inJSON(`["/a/"]`) + "\n" + inJSON(`["/b/"]`): "line 2:",
	} {
		if f, err := keyfile.ParseAccess([]byte(text)); err == nil || !strings.HasPrefix(err.Error(), line) {
			t.Errorf("%s\ngives %q, %v", text, f.Roles["app"].Read, err)
		}
	}
}

func TestPathsThatLookLikeSlipsSurviveAnExport(t *testing.T) {
	paths := []string{"/a b/", "/a,b;c", "/“a”'", "//a", "*", "/a*", "/ü/"}
	text, err := keyfile.FormatAccess(policy.File{Roles: map[string]policy.Role{"app": {Read: paths}}})
	must.Succeed(t, err)
	f, err := keyfile.ParseAccess(text)
	if got := f.Roles["app"].Read; err != nil || !slices.Equal(got, paths) {
		t.Errorf("%s\ngives %q, %v", text, got, err)
	}
	must.Return(t)(keyfile.ParseAccess([]byte(inYAML("[/ü/, app:x, /o'brien/, /a+b=c, /*]") + "users: {ann: [team a]}")))
}
