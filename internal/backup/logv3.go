package backup

import (
	"fmt"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// describeV3 is a request as text: method=put key="a" value="1" by="ann".
func describeV3(name string, r *pb.InternalRaftRequest) string {
	var text strings.Builder
	text.WriteString("method=" + name)
	for field, value := range r.ProtoReflect().Range {
		if field.Message() != nil && field.Name() != "header" {
			writeFields(&text, value.Message(), " ")
		}
	}
	if user := r.GetHeader().GetUsername(); user != "" {
		fmt.Fprintf(&text, " by=%q", user)
	}
	return text.String()
}

// writeFields writes the fields that are set; separator comes before the first.
func writeFields(text *strings.Builder, m protoreflect.Message, separator string) {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		field := fields.Get(i)
		write := func(value protoreflect.Value) {
			fmt.Fprintf(text, "%s%s=", separator, field.Name())
			writeValue(text, field, value)
			separator = " "
		}
		switch value := m.Get(field); {
		case field.IsList():
			for j := range value.List().Len() {
				write(value.List().Get(j))
			}
		case m.Has(field), field.Enum() != nil: // an enum's zero has a meaning, such as EQUAL
			write(value)
		}
	}
}

func writeValue(text *strings.Builder, field protoreflect.FieldDescriptor, value protoreflect.Value) {
	switch v := value.Interface().(type) {
	case protoreflect.Message:
		text.WriteString("{")
		writeFields(text, v, "")
		text.WriteString("}")
	case protoreflect.EnumNumber:
		if known := field.Enum().Values().ByNumber(v); known != nil {
			fmt.Fprint(text, known.Name())
		} else {
			fmt.Fprint(text, v)
		}
	case string, []byte:
		name := strings.ToLower(string(field.Name()))
		if strings.Contains(name, "password") || strings.Contains(name, "token") {
			text.WriteString("(not shown)")
		} else {
			fmt.Fprintf(text, "%q", v)
		}
	default:
		fmt.Fprint(text, v)
	}
}
