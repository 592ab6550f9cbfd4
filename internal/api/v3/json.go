package v3

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// jsonDecoder reads requests as etcd 3.5 does. Package protojson cannot: told to allow unknown
// fields, it also drops unknown names of enums, which turns a comparison into another one. It takes
// most plain words for base64, and refuses spellings that clients of 3.5 send.
//
// Package json bounds the nesting, and with it the recursion here.
type jsonDecoder struct{ tokens *json.Decoder }

func newJSONDecoder(r io.Reader) jsonDecoder { return jsonDecoder{json.NewDecoder(r)} }

// Decode reads the next request. It returns io.EOF if there is none.
func (d jsonDecoder) Decode(request any) error {
	m, ok := request.(proto.Message)
	if !ok {
		return fmt.Errorf("%T is not a request", request)
	}
	present, err := d.open('{', "the request", "an object")
	if !present {
		return err
	}
	if err = d.fields(m.ProtoReflect()); err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

// open reads the bracket that begins an object or a list. It reports false for null.
func (d jsonDecoder) open(bracket json.Delim, name, kind string) (bool, error) {
	token, err := d.tokens.Token()
	switch {
	case err != nil || token == nil:
		return false, err
	case token != bracket:
		return false, fmt.Errorf("%s must be %s", name, kind)
	}
	return true, nil
}

// fields reads an object from after its opening bracket. Unknown fields are skipped. Of a field
// that is there twice the last counts, but rangeEnd wins over range_end wherever it stands.
func (d jsonDecoder) fields(m protoreflect.Message) error {
	all := m.Descriptor().Fields()
	var settled []protoreflect.FieldDescriptor
	for d.tokens.More() {
		token, err := d.tokens.Token()
		if err != nil {
			return err
		}
		name, _ := token.(string) // the decoder allows nothing else here
		field := all.ByJSONName(name)
		if field == nil {
			if field = all.ByTextName(name); slices.Contains(settled, field) {
				field = nil
			}
		} else if !slices.Contains(settled, field) {
			settled = append(settled, field)
		}
		if field == nil {
			err = d.tokens.Decode(new(skipped))
		} else {
			err = d.field(m, field)
		}
		if err != nil {
			return err
		}
	}
	_, err := d.tokens.Token()
	return err
}

// skipped is a value that is not kept.
type skipped struct{}

// UnmarshalJSON implements json.Unmarshaler.
func (*skipped) UnmarshalJSON([]byte) error { return nil }

func (d jsonDecoder) field(m protoreflect.Message, field protoreflect.FieldDescriptor) error {
	m.Clear(field)
	if field.IsList() {
		return d.list(m, field)
	}
	value, err := d.value(field, m.NewField(field))
	if err != nil || !value.IsValid() {
		return err
	}
	if choice := field.ContainingOneof(); choice != nil && m.WhichOneof(choice) != nil {
		return fmt.Errorf("%s and %s exclude each other", m.WhichOneof(choice).Name(), field.Name())
	}
	m.Set(field, value)
	return nil
}

func (d jsonDecoder) list(m protoreflect.Message, field protoreflect.FieldDescriptor) error {
	present, err := d.open('[', string(field.Name()), "a list")
	if !present {
		return err
	}
	list := m.Mutable(field).List()
	for d.tokens.More() {
		value, err := d.value(field, list.NewElement())
		if err != nil {
			return err
		}
		if !value.IsValid() {
			return fmt.Errorf("%s must not have null in it", field.Name())
		}
		list.Append(value)
	}
	_, err = d.tokens.Token()
	return err
}

// value reads one value of a field; a message goes into empty. The result is not valid for null.
func (d jsonDecoder) value(field protoreflect.FieldDescriptor, empty protoreflect.Value) (none protoreflect.Value, err error) {
	if field.Message() != nil {
		present, err := d.open('{', string(field.Name()), "an object")
		if !present {
			return none, err
		}
		return empty, d.fields(empty.Message())
	}
	var text json.RawMessage
	if err := d.tokens.Decode(&text); err != nil || string(text) == "null" {
		return none, err
	}
	value, err := scalar(field, text)
	if err != nil {
		return none, fmt.Errorf("%s %w", field.Name(), err)
	}
	return value, nil
}

// scalar converts a value that is no message. An error says what it must be, and does not repeat
// the value, which may be a secret.
func scalar(field protoreflect.FieldDescriptor, text []byte) (none protoreflect.Value, err error) {
	switch field.Kind() {
	case protoreflect.BytesKind:
		return bytesValue(text)
	case protoreflect.EnumKind:
		return enumValue(field.Enum().Values(), text)
	case protoreflect.StringKind:
		return wrapped(new(wrapperspb.StringValue), text, "must be a string in UTF-8")
	case protoreflect.BoolKind:
		return wrapped(new(wrapperspb.BoolValue), text, "must be true or false")
	}
	if text[0] == '"' {
		if text = bytes.TrimSpace(text[1 : len(text)-1]); string(text) == "null" {
			return none, nil
		}
	}
	switch field.Kind() {
	case protoreflect.Int64Kind:
		return wrapped(new(wrapperspb.Int64Value), text, "must be a whole number of 64 bits")
	case protoreflect.Uint64Kind:
		return wrapped(new(wrapperspb.UInt64Value), text, "must be a whole number of 64 bits, and not negative")
	}
	return none, fmt.Errorf("is of the kind %v, which cannot be read", field.Kind())
}

// wrapped has protojson read a value into a message with only one field.
func wrapped(wrapper proto.Message, text []byte, must string) (none protoreflect.Value, err error) {
	if protojson.Unmarshal(text, wrapper) != nil {
		return none, errors.New(must)
	}
	m := wrapper.ProtoReflect()
	return m.Get(m.Descriptor().Fields().Get(0)), nil
}

// bytesValue reads base64 with padding, in which line breaks do not count, or a list of bytes.
func bytesValue(text []byte) (none protoreflect.Value, err error) {
	var value []byte
	if text[0] == '"' && bytes.IndexByte(text, '\\') < 0 { // package json would scan it twice more
		value, err = base64.StdEncoding.AppendDecode([]byte{}, text[1:len(text)-1])
	} else {
		err = json.Unmarshal(text, &value)
	}
	if at, ok := errors.AsType[base64.CorruptInputError](err); ok {
		if value, ok := urlSafe(text); ok {
			return protoreflect.ValueOfBytes(value), nil
		}
		return none, fmt.Errorf("must be base64 with + and / and padding, as in \"YQ==\" for a: %w", at)
	}
	if err != nil || text[0] == '[' && bytes.Contains(text, []byte("null")) {
		return none, errors.New("must be a string in base64, or a list of numbers from 0 to 255")
	}
	return protoreflect.ValueOfBytes(value), nil
}

// urlSafe reads base64 with - and _, which Pando 1.0 and etcd 3.6 take. Plain names such as my-key_1
// look like that, too, so it needs padding or has to decode to text.
func urlSafe(quoted []byte) (value []byte, ok bool) {
	var text string
	if json.Unmarshal(quoted, &text) != nil {
		return nil, false
	}
	value, err := base64.URLEncoding.Strict().DecodeString(text)
	return value, err == nil && (strings.HasSuffix(text, "=") || utf8.Valid(value))
}

// enumValue reads a name or a number that the enum has.
func enumValue(all protoreflect.EnumValueDescriptors, text []byte) (none protoreflect.Value, err error) {
	var found protoreflect.EnumValueDescriptor
	var name string
	if json.Unmarshal(text, &name) == nil {
		found = all.ByName(protoreflect.Name(name))
	} else if n, err := wrapped(new(wrapperspb.Int32Value), text, ""); err == nil {
		found = all.ByNumber(protoreflect.EnumNumber(n.Int()))
	}
	if found != nil {
		return protoreflect.ValueOfEnum(found.Number()), nil
	}
	names := make([]string, all.Len())
	for i := range names {
		names[i] = strconv.Quote(string(all.Get(i).Name()))
	}
	return none, fmt.Errorf("must be one of %s", strings.Join(names, ", "))
}
