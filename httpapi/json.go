package httpapi

import (
	"encoding/json"
	"io"
	"net/http"
	"regexp"

	jsoniter "github.com/json-iterator/go"

	"pando/jsonstring"
)

var (
	// strictJSON compares the names of fields. Otherwise json-iterator compares only their hashes.
	strictJSON = jsoniter.Config{DisallowUnknownFields: true}.Froze()
	// unusualJSON matches what json-iterator may read differently from package json.
	unusualJSON = regexp.MustCompile(`[^[:ascii:]]|\\u|null`)
)

// decodeJSON reads a client's document into a zero value. The result is that of package json, as in
// etcd, so that package decides unusual documents and words the errors.
func decodeJSON[T any](text []byte, into *T) error {
	var read T
	if !json.Valid(text) || unusualJSON.Match(text) || strictJSON.Unmarshal(text, &read) != nil {
		return json.Unmarshal(text, into)
	}
	*into = read
	return nil
}

// decodeFirstJSON is decodeJSON for the first document of a body. The rest is ignored.
func decodeFirstJSON[T any](body io.Reader, into *T) error {
	var first json.RawMessage
	if err := json.NewDecoder(body).Decode(&first); err != nil {
		return err
	}
	return decodeJSON(first, into)
}

// writeMessage sends the error form of everything but the keys API: no newline at the end
// (docs/dev/spec/cluster.md, section 1).
func writeMessage(w http.ResponseWriter, status int, message string) {
	w.Header()["Content-Type"] = typeJSON
	w.WriteHeader(status)
	_, _ = io.WriteString(w, `{"message":"`+string(jsonstring.Append(nil, message))+`"}`)
}

// writeJSON sends a small document and a newline.
func writeJSON(w http.ResponseWriter, status int, document any) {
	w.Header()["Content-Type"] = typeJSON
	w.WriteHeader(status)
	// Nothing here can fail to be encoded; a client that has gone needs nothing.
	_ = jsoniter.ConfigCompatibleWithStandardLibrary.NewEncoder(w).Encode(document)
}
