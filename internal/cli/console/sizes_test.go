package console

import (
	"bufio"
	"strings"
	"testing"
)

// go-humanize 1.1 rounds differently, here and in the output of etcdctl.
func TestSizesKeepTheirRounding(t *testing.T) {
	var out strings.Builder
	c := Console{Out: bufio.NewWriter(&out)}
	c.PrintSizes([]Size{{Key: "/a", Bytes: 12800, Keys: 1}}, strings.Clone)
	c.Out.Flush()
	if !strings.Contains(out.String(), " 12 KiB ") {
		t.Error(out.String())
	}
}
