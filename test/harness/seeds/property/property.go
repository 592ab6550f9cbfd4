// Package property runs rapid's property tests with the seed of package seeds.
package property

import (
	"cmp"
	"flag"
	"fmt"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"pando/test/harness/must"
	"pando/test/harness/seeds"
)

// oneAtATime guards rapid's seed, which is a flag of the whole process.
var oneAtATime sync.Mutex

// Check is rapid.Check with the test's seed, unless -rapid.seed gives another.
func Check(t *testing.T, holds func(*rapid.T)) {
	t.Helper()
	oneAtATime.Lock()
	defer oneAtATime.Unlock()
	const random = "0"
	seed := flag.Lookup("rapid.seed").Value
	if seed.String() == random {
		must.Succeed(t, seed.Set(fmt.Sprint(cmp.Or(seeds.Of(t), 1))))
		defer func() { must.Succeed(t, seed.Set(random)) }()
	}
	rapid.Check(t, holds)
}
