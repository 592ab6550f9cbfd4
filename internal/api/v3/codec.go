package v3

import (
	"fmt"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"pando/internal/v3db"
)

// maxNesting is how many transactions may enclose one that is proposed. Every release can decode
// such an entry: each level takes two messages, and the entry, the outermost transaction and the
// innermost operation take four.
const maxNesting = (protowire.DefaultRecursionLimit - 4) / 2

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

// lenientCodec is gRPC's codec, with strings of any bytes in the messages of the Auth service.
type lenientCodec struct{ encoding.CodecV2 }

func isAboutUsers(v any) (proto.Message, bool) {
	m, ok := v.(proto.Message)
	return m, ok && strings.HasPrefix(string(proto.MessageName(m)), "etcdserverpb.Auth")
}

// Marshal implements encoding.CodecV2.
func (c lenientCodec) Marshal(v any) (mem.BufferSlice, error) {
	data, err := c.CodecV2.Marshal(v)
	if err != nil {
		if m, ok := isAboutUsers(v); ok {
			flat, err := v3db.Marshal(m)
			return mem.BufferSlice{mem.SliceBuffer(flat)}, err
		}
	}
	return data, err
}

// Unmarshal implements encoding.CodecV2.
func (c lenientCodec) Unmarshal(data mem.BufferSlice, v any) error {
	err := decodeRequest(data, v)
	if err != nil {
		if m, ok := isAboutUsers(v); ok {
			return v3db.Unmarshal(data.Materialize(), m)
		}
	}
	return err
}

// partOverhead is the memory that a decoded part of a transaction takes.
const partOverhead = 256

// decodeOverhead is grpcserver.Options.Overhead. Two bytes of a transaction can be an operation.
func decodeOverhead(request any, encoded []byte) int64 {
	if _, ok := request.(*pb.TxnRequest); ok {
		return partOverhead * countParts(encoded, 0)
	}
	return 0
}

// countParts counts the fields of an encoded transaction (at even depths) or operation (at odd
// ones), and of those within it.
func countParts(encoded []byte, depth int) (parts int64) {
	const compareField, nestedField = 1, 4 // of a transaction, and of an operation
	for len(encoded) > 0 && depth <= v3db.MaxEntryDepth {
		number, kind, size := protowire.ConsumeField(encoded)
		if size < 0 {
			break // so does decoding
		}
		parts++
		inTxn := depth%2 == 0
		if kind == protowire.BytesType && (inTxn && number != compareField || number == nestedField) {
			_, _, tag := protowire.ConsumeTag(encoded)
			content, _ := protowire.ConsumeBytes(encoded[tag:size])
			parts += countParts(content, depth+1)
		}
		encoded = encoded[size:]
	}
	return parts
}
