package httpapi

import (
	"net/http"
	"strconv"

	"pando/internal/ports/ability"
	"pando/store"
)

// Values of headers are shared between answers: nobody changes a slice that is in a header.
var typeJSON = []string{"application/json"}

// setHeaders sets the headers of a successful answer: docs/dev/spec/keys.md, section 10. index is the
// etcd index, and v gives the position in the log.
func (h *handler) setHeaders(w http.ResponseWriter, index uint64, v *store.View) {
	header := w.Header()
	if fields, ok := w.(ability.FieldsWriter); ok && len(header) == 0 {
		b := append(fields.FieldBuffer(), "Content-Type: application/json"...)
		b = append(append(b, "\r\nX-Etcd-Cluster-Id: "...), h.clusterID[0]...)
		b = strconv.AppendUint(append(b, "\r\nX-Etcd-Index: "...), index, 10)
		b = strconv.AppendUint(append(b, "\r\nX-Raft-Index: "...), v.RaftIndex, 10)
		b = strconv.AppendUint(append(b, "\r\nX-Raft-Term: "...), v.RaftTerm, 10)
		fields.SetFields(append(b, "\r\n"...))
		return
	}
	values := []string{decimal(index), decimal(v.RaftIndex), decimal(v.RaftTerm)}
	header["Content-Type"] = typeJSON
	header["X-Etcd-Cluster-Id"] = h.clusterID
	header["X-Etcd-Index"] = values[0:1:1]
	header["X-Raft-Index"] = values[1:2:2]
	header["X-Raft-Term"] = values[2:3:3]
}

func decimal(n uint64) string { return strconv.FormatUint(n, 10) }

func hexID(id uint64) string { return strconv.FormatUint(id, 16) }
