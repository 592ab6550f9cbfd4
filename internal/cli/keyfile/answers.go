package keyfile

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
)

// checkOtherAnswers refuses what a server has sent and is no v2 keys.
func checkOtherAnswers(v *value) error {
	if code, message := v.field("errorCode"), v.field("message"); code != nil && message != nil && code.kind == literal {
		return fmt.Errorf("it has an error of the server, no keys: %s: %s", code, message)
	}
	if isError(v) {
		return fmt.Errorf("it has an error of the server, no keys: %.200s", v)
	}
	if result := v.field("result"); result != nil && isV3Answer(result) {
		return errors.New("it has a part of a stream of the v3 API, such as a watch, and no list of keys")
	}
	if isV3Answer(v) {
		return errors.New("it has keys of the v3 API: use --v3, with the JSON that `etcdctl get -w json` prints")
	}
	return nil
}

func isV3Answer(v *value) bool {
	header, kvs := v.field("header"), v.field("kvs")
	if header != nil && header.field("revision") != nil && cmp.Or(header.field("cluster_id"), kvs) != nil {
		return true
	}
	return kvs != nil && kvs.kind == list && slices.ContainsFunc(kvs.elements, hasRevision)
}

// lastCode is the highest status code of gRPC.
const lastCode = 16

// bareMessage matches the errors that a read of keys can get without a code.
var bareMessage = lazy(`^(?:Insufficient credentials$|Internal Server Error$|proxy: |etcdserver: )`)

// isError recognizes the errors that have no code of the v2 API, such as those of v3's gateway.
func isError(v *value) bool {
	message, inner := v.field("message"), v.field("error")
	if len(v.elements) == 1 {
		return inner != nil && isError(inner) || message != nil && bareMessage().MatchString(message.text) ||
			v.field("404 page not found") != nil // that line of text is also YAML
	}
	code, _ := strconv.Atoi(cmp.Or(v.field("code"), v.field("grpc_code"), &value{}).text)
	foreign := slices.ContainsFunc(v.elements, func(e *value) bool {
		return !isOneOf(e.name, "error", "code", "message", "details", "grpc_code", "http_code", "http_status")
	})
	return !foreign && cmp.Or(message, inner) != nil && code > 0 && code <= lastCode
}

// hasRevision reports whether an entry is a key as the v3 API sends it.
func hasRevision(entry *value) bool {
	return entry.field("key") != nil && slices.ContainsFunc(entry.elements, func(e *value) bool {
		return isOneOf(e.name, "create_revision", "mod_revision", "createRevision", "modRevision")
	})
}

// Survey finds what is wrong with the keys that a server has listed, and what only all of them show.
type Survey struct {
	valued, bare   bool
	encoded, plain bool
}

// Value notes whether a key has the field for its value. Some writers leave out an empty one.
func (s *Survey) Value(present bool) { s.valued, s.bare = s.valued || present, s.bare || !present }

// V3Key notes a key that was cut out of an answer of the v3 API. Somebody may have decoded it since.
func (s *Survey) V3Key(key string) {
	_, err := base64.StdEncoding.DecodeString(key)
	s.encoded, s.plain = s.encoded || err == nil, s.plain || err != nil
}

// Err says why the keys cannot be imported.
func (s *Survey) Err() error {
	switch {
	case s.encoded && !s.plain:
		return errors.New(`these are the "kvs" of an answer of the v3 API, and may be in base64: ` +
			"give --v3 the whole answer, or remove the revisions if they are decoded")
	case s.bare && !s.valued:
		return errors.New("no key has a value, as after values=false or etcdctl's --keys-only; " +
			"pando export keeps empty values")
	}
	return nil
}

// FirstKeys is File.Partial for an answer that has reached its limit.
const FirstKeys = "has only the first keys of a range"

// noteGaps notes what an entry says about keys and values that the server has left out.
func (f *File) noteGaps(k Key, entry *value) {
	listed := f.answer || hasRevision(entry) || cmp.Or(entry.field("modifiedIndex"), entry.field("createdIndex")) != nil
	if hasRevision(entry) {
		f.survey.V3Key(k.written)
	}
	nodes, count := cmp.Or(entry.field("nodes"), &value{}), entry.field("count")
	top := f.Tree && len(f.Keys) == 0
	switch {
	case k.Dir && entry.field("next") != nil:
		f.Partial = FirstKeys
	case k.Dir && entry.field("partial") != nil:
		f.Partial = "has only a later page, or the keys that a search has found"
	case k.Dir && count != nil && count.text != "0":
		f.Partial = fmt.Sprintf("does not list what is in %q", k.Name)
	case !listed:
	case !k.Dir:
		f.survey.Value(cmp.Or(entry.field("value"), entry.field("value64")) != nil)
	case top && nodes.kind == list && isSearch(k, nodes, entry):
		f.Partial = "has only the keys that a search has found"
	case top, count != nil:
	case len(nodes.elements) > 0:
		f.recursive = true
	case nodes.kind != list:
		f.Unopened = append(f.Unopened, k.Name)
	}
}

// isSearch recognizes an earlier release's answer to find=. No other has an empty list, or one with
// keys of lower levels.
func isSearch(dir Key, nodes, entry *value) bool {
	if len(nodes.elements) == 0 {
		return entry.field("modifiedIndex") != nil || dir.Name == "/"
	}
	return slices.ContainsFunc(nodes.elements, func(n *value) bool {
		key := n.field("key")
		return key != nil && n.field("modifiedIndex") != nil &&
			strings.Count(key.text, "/") > strings.Count(path.Join(dir.Name, "name"), "/")
	})
}
