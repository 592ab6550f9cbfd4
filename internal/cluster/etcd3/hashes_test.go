package etcd3

import (
	"maps"
	"testing"
	"testing/synctest"
)

// TestSteady: a hash that differs counts only if it stays the same.
func TestSteady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const own, finishes, compacts, differs, leaves = 7, 1, 2, 3, 4
		answers := []map[uint64]uint32{
			{finishes: 8, compacts: 8, differs: 8, leaves: 8},
			{finishes: own, compacts: 9, differs: 8},
		}
		got := steady(t.Context(), own, func() (next map[uint64]uint32) {
			next, answers = answers[0], answers[1:]
			return next
		})
		if !maps.Equal(got, map[uint64]uint32{finishes: own, differs: 8}) {
			t.Error(got)
		}
	})
}
