//go:build long

package browser

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/seeds"
)

// walksPerBrowser keeps a script within journeyTime on a busy machine.
const walksPerBrowser = 20

func TestRandomWalks(t *testing.T) {
	need.Full(t)
	t.Parallel()
	walks, err := strconv.Atoi(cmp.Or(os.Getenv("PANDO_TEST_WALKS"), "20"))
	must.Succeed(t, err)
	first := int(seeds.Of(t) % 1e9) // JavaScript's numbers cannot hold every seed
	for done := 0; done < walks; done += walksPerBrowser {
		t.Run(fmt.Sprint(done), func(t *testing.T) {
			t.Parallel()
			walkAtRandom(t, first+done, min(walksPerBrowser, walks-done))
		})
	}
}

func walkAtRandom(t *testing.T, seed, walks int) {
	endpoint, control := startControlled(t, "--bcrypt-cost=4")
	t.Logf("%s", walk(t, "random/main.js", endpoint, control, fmt.Sprint(seed), fmt.Sprint(walks)))
}
