// Package cli holds sessions in which a user starts the binary, and what it answers to wrong flags.
package cli

import (
	"testing"

	"pando/test/harness/shell"
)

func TestSessions(t *testing.T) { shell.Run(t, []string{"pando", "etcd"}, nil) }
