package txn

import (
	"bytes"
	"errors"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"pando/store"
)

// An entry is a Request of etcd's that begins with a field for each operation:
//
//	513 { a Request } [514 its PrevTag] ... ID, "PUT", "/0/version", stopsEtcd
//
// No other program skips it. Earlier releases of Pando stop at a method of etcd's with such a field.
// etcd ignores the fields, and ends because it cannot parse the cluster's version. That is the last
// resort, for a copy of the log that has lost the lockout.
const (
	fieldOp      protowire.Number = 513
	fieldPrevTag protowire.Number = 514

	stopsEtcd = "this entry is a transaction that only pando can apply"
)

var opTag = protowire.AppendTag(nil, fieldOp, protowire.BytesType)

// Is reports whether an entry is a transaction. It reads two bytes.
func Is(entry []byte) bool { return bytes.HasPrefix(entry, opTag) }

// Marshal encodes at least one operation as the entry with an ID.
func (ops Ops) Marshal(id uint64) []byte {
	const framing = 80 // of an operation, at most
	end := (&store.Command{ID: id, Method: store.MethodPut, Path: "/0/version", Val: stopsEtcd}).Marshal()
	size := len(end)
	for i := range ops {
		o := &ops[i]
		size += framing + len(o.Path) + len(o.Val) + len(o.PrevValue) + len(o.PrevTag)
	}
	b := make([]byte, 0, size)
	for i := range ops {
		b = protowire.AppendBytes(append(b, opTag...), ops[i].Command.Marshal())
		if tag := ops[i].PrevTag; tag != "" {
			b = protowire.AppendString(protowire.AppendTag(b, fieldPrevTag, protowire.BytesType), tag)
		}
	}
	return append(b, end...)
}

var errUnknown = errors.New("a transaction has an unknown operation")

// Unmarshal decodes an entry for which Is is true. The strings of the commands are parts of it.
func Unmarshal(entry []byte) (id uint64, ops Ops, err error) {
	count := 0
	for rest := entry; cut(&rest, fieldOp) != nil; cut(&rest, fieldPrevTag) {
		count++
	}
	ops = make(Ops, count)
	for i := range ops {
		o := &ops[i]
		if o.Command, err = store.UnmarshalShared(cut(&entry, fieldOp)); err != nil {
			return 0, nil, err
		}
		if o.PrevTag = string(cut(&entry, fieldPrevTag)); !o.valid() {
			return 0, nil, errUnknown
		}
	}
	end, err := store.UnmarshalShared(entry)
	return end.ID, ops, err
}

// cut takes a field off the beginning of data. It returns nil if that is another one, or empty.
func cut(data *[]byte, field protowire.Number) []byte {
	number, kind, tag := protowire.ConsumeTag(*data)
	if number != field || kind != protowire.BytesType {
		return nil
	}
	value, size := protowire.ConsumeBytes((*data)[tag:])
	if len(value) == 0 {
		return nil
	}
	*data = (*data)[tag+size:]
	return value
}

func (o *Op) valid() bool {
	switch o.Method {
	case store.MethodGet, store.MethodPut, store.MethodPost, store.MethodDelete:
		return !o.OpensV3 && strings.HasPrefix(o.Path, store.KeysPrefix)
	}
	return false
}
