package v3file

import (
	"encoding/json"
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
	d := json.NewDecoder(rewound(content))
	switch first, _ := d.Token(); first {
	case json.Delim('{'):
		return kindOfObject(d)
	case json.Delim('['):
		if second, _ := d.Token(); second == json.Delim('{') || second == json.Delim(']') {
			return List
		}
	}
	return Other
}

func kindOfObject(d *json.Decoder) Kind {
	var api field
	var header struct {
		Cluster  field `json:"cluster_id"`
		Revision field
	}
	node, kvs, foreign := false, false, false
	for d.More() {
		name, err := d.Token()
		if node = node || name == "node"; node && api.text == "v3" {
			return Export
		}
		switch name {
		case "api":
			err, foreign = d.Decode(&api), true
		case "header":
			err = d.Decode(&header)
		case "kvs":
			kvs, err = skip(d)
		case nil:
		default:
			foreign = foreign || name != "count" && name != "more" && name != "prefix"
			_, err = skip(d)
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

// skip reads past a value. Of a list it holds one element at a time.
func skip(d *json.Decoder) (list bool, err error) {
	first, err := d.Token()
	if _, opens := first.(json.Delim); !opens {
		return false, err
	}
	list = first == json.Delim('[')
	for err == nil && d.More() {
		if !list {
			_, err = d.Token()
		}
		if err == nil {
			err = d.Decode(new(json.RawMessage))
		}
	}
	if err == nil {
		_, err = d.Token()
	}
	return list, err
}
