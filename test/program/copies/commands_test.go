package copies

import (
	"fmt"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

func commandFor(a Action) []string {
	switch a.Verb {
	case "undo":
		return []string{"undo", "--yes", "--before", fmt.Sprint(a.Before), a.Dir}
	case "copy":
		return []string{"cp", "-r", a.Dir, a.To}
	case "prune":
		return []string{"import", "--prune", "--force", "--to", a.Dir, a.File}
	}
	return []string{"import", "--to", a.Dir, a.File}
}

func TestCommands(t *testing.T) {
	need.Long(t)
	for _, api := range []string{"v2", "v3"} {
		t.Run(api, func(t *testing.T) {
			t.Parallel()
			Run(t, api, false, func(endpoint string, actions []Action) {
				for _, a := range actions {
					args := append(commandFor(a), "--endpoints", endpoint, fmt.Sprint("--v3=", api == "v3"))
					output, status := server.TryPando(t, args...)
					if (status != 0) != a.Refused {
						t.Errorf("%s: status %d: %.1000s", a.Name, status, output)
					}
				}
			})
		})
	}
}
