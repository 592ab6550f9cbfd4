package v3file

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"pando/client"
)

// entry is an element of a list as a file has it.
type entry struct {
	Key, Key64, Value, Value64, Dir, TTL, Expiration, Lease, Level field

	// These are the server's to choose.
	ModifiedIndex, CreatedIndex, Version field
	CreateRevision                       field `json:"create_revision"`
	ModRevision                          field `json:"mod_revision"`
}

// field is a string as it is, and any other value as JSON.
type field struct {
	text string
	set  bool
}

// UnmarshalJSON refuses what package json would change or overwrite in silence.
func (f *field) UnmarshalJSON(raw []byte) (err error) {
	switch {
	case f.set:
		return errors.New("an entry has a field twice")
	case !utf8.Valid(raw):
		return errors.New("this is not UTF-8; such bytes go into key64 or value64")
	case string(raw) == "null":
	case raw[0] != '"':
		var compact bytes.Buffer
		err = json.Compact(&compact, raw)
		f.text = compact.String()
	case bytes.IndexByte(raw, '\\') < 0:
		f.text = string(raw[1 : len(raw)-1])
	default:
		var text []byte
		if text, err = jsontext.AppendUnquote(nil, raw); err != nil { // package json has checked all else
			return errors.New(`a \u escape is half of a surrogate pair, which UTF-8 cannot hold`)
		}
		f.text = string(text)
	}
	f.set = true
	return err
}

func (f field) number(name string) (int64, error) {
	n, err := strconv.ParseInt(cmp.Or(strings.TrimSuffix(f.text, ".0"), "0"), 10, 64)
	if err != nil || n < 0 && name != "lease" {
		return 0, fmt.Errorf("%q cannot be %.40q: it should be a whole number", name, f.text)
	}
	return n, nil
}

// decoded returns the bytes that a field has in base64, or without any the plain text.
func (f field) decoded(name, plain string) (string, error) {
	if f.text == "" {
		return plain, nil
	}
	text, err := base64.StdEncoding.DecodeString(f.text)
	if err != nil {
		return "", fmt.Errorf("the %s should be base64: %w", name, err)
	}
	return string(text), nil
}

// node checks an entry. With base64 its key and value are encoded, as etcdctl prints them.
func (e *entry) node(base64 bool) (*client.Node, error) {
	if base64 {
		e.Key64, e.Value64, e.Value = e.Key, e.Value, field{}
	}
	n := &client.Node{Dir: e.Dir.text == "true"}
	var failed [4]error
	n.Key, failed[0] = e.Key64.decoded("key", e.Key.text)
	n.Value, failed[1] = e.Value64.decoded("value", e.Value.text)
	n.TTL, failed[2] = e.TTL.number("ttl")
	n.Lease, failed[3] = e.Lease.number("lease")
	switch err := cmp.Or(failed[:]...); {
	case err != nil:
		return nil, err
	case n.Key == "":
		return nil, errors.New("an entry has no key")
	case e.Value.text != "" && e.Value64.text != "":
		return nil, errors.New(`an entry has both "value" and "value64"`)
	case n.Dir && n.Value != "", !n.Dir && cmp.Or(e.Dir.text, "false") != "false":
		return nil, errors.New(`"dir" is true or false, and a directory has no value`)
	case e.Expiration.text != "" && n.TTL == 0:
		return nil, errors.New(`an entry has an "expiration" without a "ttl"`)
	}
	return n, nil
}
