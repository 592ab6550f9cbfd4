package v3file

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"io"
	"regexp"
)

// Kind is what the fields of a file say about it.
type Kind int

// The kinds of files.
const (
	Other   Kind = iota // not for this package
	List                // a list of keys, which may be of either API
	Etcdctl             // what `etcdctl get -w json` prints
	Export              // what WriteJSON writes
	YAML                // what WriteYAML writes
)

// maxHead is how many bytes of comments may stand before the first line of an export in YAML.
const maxHead = 64 << 10

// KindOf reads a file until its kind is clear. Fields may come in any order.
func KindOf(content *io.SectionReader) Kind {
	head, _ := io.ReadAll(io.LimitReader(rewound(content), maxHead)) // whoever reads the file gets the error
	if regexp.MustCompile(`^(\s|#.*\n|---)*` + yamlHead).Match(head) {
		return YAML
	}
	d := jsontext.NewDecoder(rewound(content), json.DefaultOptionsV1())
	switch first, _ := d.ReadToken(); first.Kind() {
	case '{':
		return kindOfObject(d)
	case '[':
		if second, _ := d.ReadToken(); second.Kind() == '{' || second.Kind() == ']' {
			return List
		}
	}
	return Other
}

func kindOfObject(d *jsontext.Decoder) Kind {
	var api field
	var header struct {
		Cluster  field `json:"cluster_id"`
		Revision field
	}
	node, kvs, foreign := false, false, false
	for next := d.PeekKind(); next != '}' && next != ']'; next = d.PeekKind() {
		token, err := d.ReadToken()
		name := token.String()
		if node = node || name == "node"; node && api.text == "v3" {
			return Export
		}
		switch {
		case err != nil:
		case name == "api":
			err, foreign = jsonv2.UnmarshalDecode(d, &api), true
		case name == "header":
			err = jsonv2.UnmarshalDecode(d, &header)
		case name == "kvs":
			kvs = d.PeekKind() == '['
			err = d.SkipValue()
		default:
			foreign = foreign || name != "count" && name != "more" && name != "prefix"
			err = d.SkipValue()
		}
		if err != nil {
			return Other
		}
		if header.Revision.set && (header.Cluster.set || kvs) {
			return Etcdctl
		}
	}
	switch {
	case node && api.text == "v3":
		return Export
	case !foreign && (kvs || header.Revision.set || header.Cluster.set):
		return Etcdctl
	}
	return Other
}
