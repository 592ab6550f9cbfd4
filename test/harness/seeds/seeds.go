// Package seeds gives random tests their seed: that of PANDO_TEST_SEED, which CI sets, or a fresh one.
package seeds

import (
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"testing"
)

var ofTest sync.Map

// Of returns the seed of a test. The first call logs how to repeat it.
func Of(t testing.TB) uint64 {
	t.Helper()
	seed := rand.Uint64()
	if text := os.Getenv("PANDO_TEST_SEED"); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("PANDO_TEST_SEED: %v", err)
		}
	}
	if first, known := ofTest.LoadOrStore(t, seed); known {
		return first.(uint64)
	}
	t.Logf("PANDO_TEST_SEED=%d", seed)
	return seed
}

// Rand returns a generator with the seed of a test.
func Rand(t testing.TB) *rand.Rand {
	t.Helper()
	return rand.New(rand.NewPCG(Of(t), 0))
}
