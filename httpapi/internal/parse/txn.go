package parse

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"fmt"
	"math"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
	"unsafe"

	jsoniter "github.com/json-iterator/go"

	"pando/httpapi/internal/wire"
	"pando/store"
	"pando/store/txn"
)

// OpError is the error of one operation of a transaction.
type OpError struct {
	Err error
	Op  int // the position in the transaction, from 0
}

func (e *OpError) Error() string { return e.Err.Error() }

// Unwrap returns the error that the operation would get as a request.
func (e *OpError) Unwrap() error { return e.Err }

// opFields are what each method takes, besides "method" and "key".
var opFields = map[string][]string{
	http.MethodGet:    {"prevValue", "prevIndex", "prevExist", "prevTag"},
	http.MethodPut:    {"value", "dir", "ttl", "refresh", "prevValue", "prevIndex", "prevExist"},
	http.MethodPost:   {"value", "dir", "ttl"},
	http.MethodDelete: {"dir", "recursive", "prevValue", "prevIndex", "prevTag"},
}

// knownFields are those of all methods.
var knownFields = []string{
	"method", "key", "key64", "value", "value64", "dir", "ttl", "refresh", "recursive",
	"prevValue", "prevIndex", "prevExist", "prevTag",
}

// Transaction is a transaction as its client has sent it.
type Transaction struct {
	Ops txn.Ops
	// Slashes says which keys ended with one. That counts for roles, as in a URL.
	Slashes []bool
}

// Txn reads up to most operations. All TTLs count from now.
func Txn(text string, most int, now time.Time) (Transaction, error) {
	text = strings.TrimPrefix(text, "\uFEFF")
	data := unsafe.Slice(unsafe.StringData(text), len(text)) // only read
	if !utf8.Valid(data) {
		return Transaction{}, invalidForm("the body is not UTF-8, as JSON has to be" + otherBytes)
	}
	if err := checkEscapes(data); err != nil {
		return Transaction{}, err
	}
	b, err := readOps(data, most, now)
	if err != nil {
		return b, cmp.Or(syntaxError(data), err)
	}
	return b, nil
}

func readOps(data []byte, most int, now time.Time) (b Transaction, err error) {
	in := jsoniter.ConfigDefault.BorrowIterator(data)
	defer jsoniter.ConfigDefault.ReturnIterator(in)
	const want = `the body has to be {"ops":[...]} with at least one operation`
	seen := false
	in.ReadMapCB(func(in *jsoniter.Iterator, name string) bool {
		if name != "ops" || seen {
			err = wire.InvalidField("unknown or repeated field %.40q: %s", name, want)
			return false
		}
		seen = true
		expected := min(most, bytes.Count(data, []byte(`"method"`)))
		b.Ops, b.Slashes = make(txn.Ops, 0, expected), make([]bool, 0, expected)
		return in.ReadArrayCB(func(in *jsoniter.Iterator) bool {
			if len(b.Ops) == most {
				err = wire.InvalidField("too many operations: --max-txn-ops allows %d", most)
			} else if err = b.add(in, now); err != nil {
				err = &OpError{err, len(b.Ops)}
			}
			return err == nil
		})
	})
	if err == nil && (len(b.Ops) == 0 || in.Error != nil || !atEnd(in)) {
		err = wire.InvalidField(want)
	}
	return b, err
}

// CheckKeys bounds each key by the length of a URL, and the elements of all. Each element may become
// a directory that a later operation removes again, which takes memory that no quota counts.
func (b *Transaction) CheckKeys(longest int) (elements int, _ error) {
	for i := range b.Ops {
		key := wire.ClientKey(b.Ops[i].Path)
		if len(key) > longest {
			return 0, &OpError{wire.InvalidField("key is too long: no URL could name it"), i}
		}
		if elements += strings.Count(key, "/"); elements > 4*store.MaxElements+32*len(b.Ops) {
			return 0, wire.InvalidField("the keys are too deep for one transaction")
		}
	}
	return elements, nil
}

// opField is a field of an operation, with the text that a form would have.
type opField struct{ name, text string }

// add reads the next operation.
func (b *Transaction) add(in *jsoniter.Iterator, now time.Time) (err error) {
	if in.WhatIsNext() != jsoniter.ObjectValue {
		return wire.InvalidField("an operation has to be an object")
	}
	var method, key string
	fields := make([]opField, 0, 16) // more than any method takes
	in.ReadMapCB(func(in *jsoniter.Iterator, name string) bool {
		var f opField
		switch f, err = readField(in, name); {
		case err != nil:
		case slices.ContainsFunc(fields, func(other opField) bool { return other.name == f.name }):
			err = wire.InvalidField("%.40q is given twice", f.name)
		case f.name == "method":
			method = strings.ToUpper(f.text)
		case f.name == "key":
			key = f.text
		}
		fields = append(fields, f)
		return err == nil
	})
	if err != nil {
		return err
	}
	op, err := opOf(method, key, fields, now)
	if err == nil {
		b.Ops, b.Slashes = append(b.Ops, op), append(b.Slashes, strings.HasSuffix(key, "/"))
	}
	return err
}

// readField refuses null: a condition that a script has failed to fill in must not be dropped.
func readField(in *jsoniter.Iterator, name string) (opField, error) {
	inBase64 := name == "key64" || name == "value64"
	switch kind := in.WhatIsNext(); {
	case !slices.Contains(knownFields, name):
		return opField{}, wire.InvalidField("an operation has no field %.40q; there are %s", name, strings.Join(knownFields, ", "))
	case kind == jsoniter.StringValue && inBase64:
		exact, err := base64.StdEncoding.DecodeString(in.ReadString())
		if err != nil {
			return opField{}, wire.InvalidField("%q is not base64", name)
		}
		return opField{strings.TrimSuffix(name, "64"), string(exact)}, nil
	case kind == jsoniter.StringValue:
		return opField{name, in.ReadString()}, nil
	case inBase64 || name == "key" || name == "prevTag":
		return opField{}, wire.InvalidField("%q has to be a string", name)
	case kind == jsoniter.NumberValue:
		number := string(in.ReadNumber()) // any series of digits, signs, points and exponents
		if !isNumber(number) {
			return opField{}, invalidForm(notJSON)
		}
		return opField{name, number}, nil
	case kind == jsoniter.BoolValue:
		return opField{name, strconv.FormatBool(in.ReadBool())}, nil
	}
	return opField{}, wire.InvalidField("%.40q has to be a string, a number or a boolean", name)
}

// setWhole sets a parameter to a number as a form spells it. What is no number fails later.
func (v *validator) setWhole(p param, code int, text string, most uint64) {
	if isNumber(text) {
		n, ok := wholeNumber(text)
		if v.err == nil && (!ok || n > most) {
			const cause = "%q has to be a whole number from 0 to %d, not %.40s"
			v.fail(code, fmt.Sprintf(cause, paramNames[p], most, text))
			v.err.Message = "Invalid number" // that of the code says that it is none
		}
		text = wire.Decimal(n)
	}
	v.params.set(p, text)
}

// opOf validates the fields as the parameters of a request for the key.
func opOf(method, key string, fields []opField, now time.Time) (op txn.Op, err error) {
	takes, known := opFields[method]
	if !known {
		return op, wire.InvalidField(`"method" has to be GET, PUT, POST or DELETE`)
	}
	var v validator
	for _, f := range fields {
		switch p, _ := paramOf(f.name); {
		case f.name == "method" || f.name == "key":
		case !slices.Contains(takes, f.name):
			return op, wire.InvalidField("%s has no field %.40q; it takes key, %s", method, f.name, strings.Join(takes, ", "))
		case p == paramTTL:
			v.setWhole(p, store.CodeTTLNotNumber, f.text, longestTTL(now))
		case p == paramPrevIndex:
			v.setWhole(p, store.CodeIndexNotNumber, f.text, math.MaxUint64)
		case p != paramPrevTag:
			v.params.set(p, f.text)
		default:
			if op.PrevTag = strings.Trim(f.text, `"`); op.PrevTag == "" { // an ETag has the quotes
				return op, wire.InvalidField(`"prevTag" cannot be empty`)
			}
		}
	}
	if key == "" {
		return op, wire.InvalidField(`"key" is required; the root is "/"`)
	}
	if key[0] != '/' {
		key = "/" + key
	}
	key = strings.TrimSuffix(path.Clean(key), "/")
	op.Command = v.command(method, now)
	op.Path = wire.KeysPrefix + key
	v.checkDepth(key, &op.Command)
	switch {
	case v.err != nil:
		return op, v.err
	case v.params.present[paramPrevIndex] && op.PrevIndex == 0:
		return op, wire.InvalidField(`"prevIndex" cannot be 0; "prevExist":false asks for a key that is not there`)
	case op.PrevTag != "" && op.Writes() && !op.Recursive:
		return op, wire.InvalidField(`DELETE takes "prevTag" only with "recursive"`)
	}
	return op, nil
}
