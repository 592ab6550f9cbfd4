// Package protofields walks through protobuf messages without generated code, such as the records of
// the log.
package protofields

import "google.golang.org/protobuf/encoding/protowire"

// Each calls do for each field of a message with its number, or its bytes, which alias b and are
// not nil. Groups and fixed numbers, which etcd does not write, are skipped. It reports whether b is
// well formed; do may have been called all the same.
func Each(b []byte, do func(num protowire.Number, v uint64, data []byte)) bool {
	for len(b) > 0 {
		num, typ, n := protowire.ConsumeTag(b)
		if n < 0 {
			return false
		}
		b = b[n:]
		switch typ {
		case protowire.VarintType:
			var v uint64
			if v, n = protowire.ConsumeVarint(b); n >= 0 {
				do(num, v, nil)
			}
		case protowire.BytesType:
			var data []byte
			if data, n = protowire.ConsumeBytes(b); n >= 0 {
				do(num, 0, data)
			}
		default:
			n = protowire.ConsumeFieldValue(num, typ, b)
		}
		if n < 0 {
			return false
		}
		b = b[n:]
	}
	return true
}
