package protofields

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
)

func TestEach(t *testing.T) {
	b := protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.VarintType), 300)
	b = protowire.AppendFixed64(protowire.AppendTag(b, 2, protowire.Fixed64Type), 7)
	b = protowire.AppendString(protowire.AppendTag(b, 3, protowire.BytesType), "x")
	b = protowire.AppendBytes(protowire.AppendTag(b, 3, protowire.BytesType), nil)
	read := func(b []byte) (string, bool) {
		var seen strings.Builder
		ok := Each(b, func(num protowire.Number, v uint64, data []byte) {
			fmt.Fprintf(&seen, "%d: %d %q %t\n", num, v, data, data == nil)
		})
		return seen.String(), ok
	}
	all := "1: 300 \"\" true\n3: 0 \"x\" false\n3: 0 \"\" false\n"
	if got, ok := read(b); got != all || !ok {
		t.Errorf("%t, %s", ok, got)
	}
	whole := 0
	for end := range b {
		got, ok := read(b[:end])
		if !strings.HasPrefix(all, got) {
			t.Errorf("of %d bytes: %s", end, got)
		}
		if ok {
			whole++
		}
	}
	if whole != 4 { // nothing, and the ends of three fields
		t.Errorf("%d beginnings pass for messages", whole)
	}
}
