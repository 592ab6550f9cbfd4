package v3

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// etcd 3.4 and 3.5 take any bytes as a name or a password. Package proto refuses strings that are
// not UTF-8, and has no switch for that. The functions here try it first, and handle the strings
// themselves if it fails.

// Decode reads a v3 entry of the log. Everything that reads such entries uses it.
func Decode(data []byte) (*pb.InternalRaftRequest, error) {
	r := &pb.InternalRaftRequest{}
	if err := unmarshal(data, r); err != nil {
		return nil, fmt.Errorf("it is not a request of etcd's v3 API: %w", err)
	}
	return r, nil
}

// encode is the inverse of Decode. It refuses an entry that would stop a member.
func (s *Server) encode(r *pb.InternalRaftRequest) ([]byte, error) {
	if data, err := proto.Marshal(r); err == nil {
		return data, nil
	}
	if s.besideFirstRelease() {
		return nil, status.Error(codes.FailedPrecondition,
			"etcdserver: not capable: a name is not UTF-8, and a member runs pando 1.0: upgrade it first")
	}
	return appendFields(nil, r.ProtoReflect())
}

// unmarshal is proto.Unmarshal for strings of any bytes.
func unmarshal(data []byte, m proto.Message) error {
	if (proto.UnmarshalOptions{RecursionLimit: maxEntryDepth}).Unmarshal(data, m) == nil {
		return nil
	}
	proto.Reset(m)
	return mergeFields(data, m.ProtoReflect(), 0)
}

// stringDepth is how deep names and passwords lie: in the header or the request of an entry.
const stringDepth = 1

func mergeFields(data []byte, m protoreflect.Message, depth int) error {
	rest := proto.UnmarshalOptions{Merge: true, RecursionLimit: maxEntryDepth - depth}
	for len(data) > 0 {
		number, wireType, size := protowire.ConsumeField(data)
		if size < 0 {
			return protowire.ParseError(size)
		}
		field := m.Descriptor().Fields().ByNumber(number)
		delimited := field != nil && wireType == protowire.BytesType
		_, _, tagSize := protowire.ConsumeTag(data)
		content, _ := protowire.ConsumeBytes(data[tagSize:size])
		var err error
		switch {
		case delimited && field.Kind() == protoreflect.StringKind && field.IsList():
			m.Mutable(field).List().Append(protoreflect.ValueOfString(string(content)))
		case delimited && field.Kind() == protoreflect.StringKind:
			m.Set(field, protoreflect.ValueOfString(string(content)))
		case delimited && isOneMessage(field) && depth < stringDepth:
			err = mergeFields(content, m.Mutable(field).Message(), depth+1)
		default:
			err = rest.Unmarshal(data[:size], m.Interface())
		}
		if err != nil {
			return err
		}
		data = data[size:]
	}
	return nil
}

func isOneMessage(field protoreflect.FieldDescriptor) bool {
	return field.Kind() == protoreflect.MessageKind && field.Cardinality() != protoreflect.Repeated
}

// marshal is proto.Marshal for strings of any bytes.
func marshal(m proto.Message) ([]byte, error) {
	if data, err := proto.Marshal(m); err == nil {
		return data, nil
	}
	return appendFields(nil, m.ProtoReflect())
}

// appendFields writes the fields in the order of their numbers, so that all members store the same.
func appendFields(data []byte, m protoreflect.Message) (_ []byte, err error) {
	var fields []protoreflect.FieldDescriptor
	for field := range m.Range {
		fields = append(fields, field)
	}
	slices.SortFunc(fields, func(a, b protoreflect.FieldDescriptor) int {
		return cmp.Compare(a.Number(), b.Number())
	})
	for _, field := range fields {
		add := func(content string) {
			data = protowire.AppendTag(data, field.Number(), protowire.BytesType)
			data = protowire.AppendString(data, content)
		}
		switch value := m.Get(field); {
		case field.Kind() == protoreflect.StringKind && field.IsList():
			for i := range value.List().Len() {
				add(value.List().Get(i).String())
			}
		case field.Kind() == protoreflect.StringKind:
			add(value.String())
		case isOneMessage(field):
			var content []byte
			content, err = marshal(value.Message().Interface())
			add(string(content))
		default:
			alone := m.New()
			alone.Set(field, value)
			data, err = proto.MarshalOptions{}.MarshalAppend(data, alone.Interface())
		}
		if err != nil {
			return nil, err
		}
	}
	return append(data, m.GetUnknown()...), nil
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
			flat, err := marshal(m)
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
			return unmarshal(data.Materialize(), m)
		}
	}
	return err
}
