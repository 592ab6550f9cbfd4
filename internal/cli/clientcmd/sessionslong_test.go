//go:build long

package clientcmd_test

import "testing"

// TestLongSessions runs the sessions with many commands. Each command is a process of its own.
func TestLongSessions(t *testing.T) { runSessions(t, "testdata/long") }
