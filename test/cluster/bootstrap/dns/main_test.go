//go:build long

package dns

import (
	"os"
	"testing"

	"pando/test/harness/netns"
)

func TestMain(m *testing.M) { os.Exit(netns.RunWithResolver(m, "options timeout:1 attempts:2\n")) }
