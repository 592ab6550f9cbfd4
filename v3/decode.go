package v3

import (
	"fmt"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// maxNesting is how many transactions may enclose one that is proposed. Every release can decode
// such an entry: each level takes two messages, and the entry, the outermost transaction and the
// innermost operation take four.
const maxNesting = (protowire.DefaultRecursionLimit - 4) / 2

// maxEntryDepth bounds the nested messages of an entry that is read. It allows more than
// maxNesting does, because etcd and Pando 1.0.0 proposed deeper transactions.
const maxEntryDepth = 10 * protowire.DefaultRecursionLimit

// decodeRequest reads a client's message and drops the fields that it does not know, so that they
// stay out of the log. A later version could give them a meaning, and etcd 3.4 and 3.5 cannot read
// an entry in which a known field has the wrong type.
func decodeRequest(data mem.BufferSlice, into any) error {
	request, ok := into.(proto.Message)
	if !ok {
		return fmt.Errorf("cannot decode a request into %T", into)
	}
	whole := data.MaterializeToBuffer(mem.DefaultBufferPool())
	defer whole.Free()
	return proto.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(whole.ReadOnlyData(), request)
}
