package v3db

import (
	"cmp"
	"fmt"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// etcd 3.4 and 3.5 take any bytes as a name or a password. Package proto refuses strings that are
// not UTF-8, and has no switch for that. The functions here try it first, and handle the strings
// themselves if it fails.

// MaxEntryDepth bounds the nested messages of an entry that is read. It allows more than
// a proposal may have, because etcd and Pando 1.0.0 proposed deeper transactions.
const MaxEntryDepth = 10 * protowire.DefaultRecursionLimit

// Decode reads a v3 entry of the log. Everything that reads such entries uses it.
func Decode(data []byte) (*pb.InternalRaftRequest, error) {
	r := &pb.InternalRaftRequest{}
	if err := Unmarshal(data, r); err != nil {
		return nil, fmt.Errorf("it is not a request of etcd's v3 API: %w", err)
	}
	return r, nil
}

// Unmarshal is proto.Unmarshal for strings of any bytes.
func Unmarshal(data []byte, m proto.Message) error {
	if (proto.UnmarshalOptions{RecursionLimit: MaxEntryDepth}).Unmarshal(data, m) == nil {
		return nil
	}
	proto.Reset(m)
	return mergeFields(data, m.ProtoReflect(), 0)
}

// stringDepth is how deep names and passwords lie: in the header or the request of an entry.
const stringDepth = 1

func mergeFields(data []byte, m protoreflect.Message, depth int) error {
	rest := proto.UnmarshalOptions{Merge: true, RecursionLimit: MaxEntryDepth - depth}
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

// Marshal is proto.Marshal for strings of any bytes.
func Marshal(m proto.Message) ([]byte, error) {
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
			content, err = Marshal(value.Message().Interface())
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
