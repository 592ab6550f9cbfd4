//go:build !linux

package netns

import (
	"testing"

	"pando/test/harness/need"
)

// Run leaves the tests out, because only Linux has network namespaces.
func Run(*testing.M) int { return need.LeaveOut(need.Linux()) }

// RunWithResolver leaves the tests out too.
func RunWithResolver(m *testing.M, _ string) int { return Run(m) }

// RunIfAllowed runs the tests in the machine's network.
func RunIfAllowed(m *testing.M) int { return m.Run() }

// Own is always lacking.
func Own() need.Lack { return need.Linux() }

// AddAddress skips the test.
func AddAddress(t *testing.T, address [4]byte) { need.Test(t, need.Linux()) }
