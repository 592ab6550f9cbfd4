package keysapi

import (
	"net/http"
	"strconv"

	"pando/httpapi/internal/wire"
	"pando/internal/network/httpconn"
	"pando/store"
	"pando/tree"
)

// Values of headers are shared between answers: nobody changes a slice that is in a header.
var (
	typeBytes = []string{"application/octet-stream"}
	noSniff   = []string{"nosniff"}
	noStore   = []string{"no-store"}
)

// setHeaders sets the headers of a successful answer: docs/dev/spec/keys.md, section 10. index is the
// etcd index, and v gives the position in the log.
func (h *Handler) setHeaders(w http.ResponseWriter, index uint64, v *store.View) {
	header := w.Header()
	if fields, ok := w.(httpconn.FieldsWriter); ok && len(header) == 0 {
		b := append(fields.FieldBuffer(), "Content-Type: application/json"...)
		fields.SetFields(h.appendPosition(b, index, v))
		return
	}
	values := []string{wire.Decimal(index), wire.Decimal(v.RaftIndex), wire.Decimal(v.RaftTerm)}
	header["Content-Type"] = wire.TypeJSON
	header["X-Etcd-Cluster-Id"] = h.clusterID
	header["X-Etcd-Index"] = values[0:1:1]
	header["X-Raft-Index"] = values[1:2:2]
	header["X-Raft-Term"] = values[2:3:3]
}

// appendPosition ends the line in b, and appends the X-Etcd and X-Raft headers.
func (h *Handler) appendPosition(b []byte, index uint64, v *store.View) []byte {
	b = append(append(b, "\r\nX-Etcd-Cluster-Id: "...), h.clusterID[0]...)
	b = strconv.AppendUint(append(b, "\r\nX-Etcd-Index: "...), index, 10)
	b = strconv.AppendUint(append(b, "\r\nX-Raft-Index: "...), v.RaftIndex, 10)
	b = strconv.AppendUint(append(b, "\r\nX-Raft-Term: "...), v.RaftTerm, 10)
	return append(b, "\r\n"...)
}

// setValueHeaders is setHeaders for the bare value of a file. Its type keeps a browser from showing
// the value as a page of this server, or running it as a script.
func (h *Handler) setValueHeaders(w http.ResponseWriter, v *store.View, n *tree.Node) {
	header := w.Header()
	if fields, ok := w.(httpconn.FieldsWriter); ok && len(header) == 0 && !isLong(n) {
		b := append(fields.FieldBuffer(), "Cache-Control: no-store\r\nContent-Type: application/octet-stream"...)
		b = strconv.AppendUint(append(b, "\r\nEtag: \""...), n.Modified(), 10)
		b = append(b, "\"\r\nX-Content-Type-Options: nosniff"...)
		fields.SetFields(h.appendPosition(b, v.Index, v))
		return
	}
	setTag(header, n.Modified())
	h.setHeaders(w, v.Index, v)
	header["Content-Type"], header["X-Content-Type-Options"] = typeBytes, noSniff
	header["Content-Length"] = []string{strconv.Itoa(len(n.Value()))}
}

// setTag sets the ETag of a key on /v2/raw. The tag is for clients, not for caches.
func setTag(header http.Header, modified uint64) {
	header["Cache-Control"] = noStore
	header["Etag"] = []string{`"` + wire.Decimal(modified) + `"`}
}
