//go:build !linux

package shell

import (
	"os"
	"testing"

	"pando/test/harness/need"
)

// Terminal skips the test.
func Terminal(t *testing.T) (master, slave *os.File) {
	t.Helper()
	need.Test(t, need.Linux())
	return nil, nil
}
