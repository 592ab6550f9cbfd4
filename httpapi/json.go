package httpapi

import (
	"io"
	"net/http"
	"strconv"

	jsoniter "github.com/json-iterator/go"

	"pando/jsonstring"
)

// These values of Content-Type are shared between responses, and must not be changed.
var (
	typeJSON = []string{"application/json"}
	typeText = []string{"text/plain; charset=utf-8"}
)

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

// decimal formats an index.
func decimal(n uint64) string { return strconv.FormatUint(n, 10) }

// hexID formats the ID of a member or a cluster.
func hexID(id uint64) string { return strconv.FormatUint(id, 16) }

// listed returns a list that JSON shows as [] if it is empty, and never as null.
func listed(list []string) []string {
	if list == nil {
		return []string{}
	}
	return list
}

// statusWriter remembers the status of a response.
type statusWriter struct {
	http.ResponseWriter
	status int
}

// WriteHeader notes the status.
func (s *statusWriter) WriteHeader(status int) {
	s.status = status
	s.ResponseWriter.WriteHeader(status)
}

// Unwrap lets http.ResponseController through.
func (s *statusWriter) Unwrap() http.ResponseWriter { return s.ResponseWriter }
