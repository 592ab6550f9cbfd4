package wire

import (
	"encoding/json"
	"io"
	"net/http"
	"strconv"

	"pando/store/jsonstring"
)

// These values of Content-Type are shared between responses, and must not be changed.
var (
	TypeJSON = []string{"application/json"}
	TypeText = []string{"text/plain; charset=utf-8"}
)

// WriteMessage sends the error form of everything but the keys API: no newline at the end
// (docs/dev/spec/cluster.md, section 1).
func WriteMessage(w http.ResponseWriter, status int, message string) {
	w.Header()["Content-Type"] = TypeJSON
	w.WriteHeader(status)
	_, _ = io.WriteString(w, `{"message":"`+string(jsonstring.Append(nil, message))+`"}`)
}

// WriteJSON sends a small document and a newline.
func WriteJSON(w http.ResponseWriter, status int, document any) {
	w.Header()["Content-Type"] = TypeJSON
	w.WriteHeader(status)
	// Nothing here can fail to be encoded; a client that has gone needs nothing.
	_ = json.NewEncoder(w).Encode(document)
}

// Decimal formats an index.
func Decimal(n uint64) string { return strconv.FormatUint(n, 10) }

// HexID formats the ID of a member or a cluster.
func HexID(id uint64) string { return strconv.FormatUint(id, 16) }

// OrEmpty returns a list that JSON shows as [] if it is empty, and never as null.
func OrEmpty(list []string) []string {
	if list == nil {
		return []string{}
	}
	return list
}

// StatusWriter remembers the status of a response.
type StatusWriter struct {
	http.ResponseWriter
	Status int
}

// WriteHeader notes the status.
func (s *StatusWriter) WriteHeader(status int) {
	s.Status = status
	s.ResponseWriter.WriteHeader(status)
}

// Unwrap lets http.ResponseController through.
func (s *StatusWriter) Unwrap() http.ResponseWriter { return s.ResponseWriter }
