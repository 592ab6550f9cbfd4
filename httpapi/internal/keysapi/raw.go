package keysapi

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"pando/eventhistory"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/store"
	"pando/tree"
)

var (
	rawMethods = []string{"HEAD,GET,PUT,DELETE"}

	rawReadParameters   = []string{"quorum", "wait", "waitTimeout"}
	rawWriteParameters  = []string{"ttl", "prevValue", "prevIndex", "prevExist", parse.OmitValuesParameter}
	rawDeleteParameters = []string{"prevValue", "prevIndex", "prevExist", parse.OmitValuesParameter}
)

// readRawRequest returns the value that a PUT sends. It refuses whatever the route would otherwise
// ignore, so that a misspelt condition writes nothing.
func (q *request) readRawRequest() (value string, err error) {
	r := q.r
	if wire.IsRead(r) {
		return "", checkRawNames(r, rawReadParameters)
	}
	value, err = q.form.ReadDecoded(q.w, r, q.BodyBytes)
	if e, ok := errors.AsType[*store.Error](err); ok && e.Cause == parse.ErrTooLong.Error() { // only etcd's routes need its bare words
		e.Cause += fmt.Sprintf(": a value may have at most %d bytes (--max-body-bytes)", q.BodyBytes)
	}
	if err != nil {
		return "", err
	}
	if r.Header["Content-Range"] != nil {
		return "", wire.InvalidField("a value cannot be written in parts: omit Content-Range")
	}
	query := r.URL.Query() // parse.Command reports a malformed query
	if query.Has(parse.OmitValuesParameter) && !parse.Flag(query.Get(parse.OmitValuesParameter), &q.omitValues) {
		return "", wire.InvalidField("invalid value for %q", parse.OmitValuesParameter)
	}
	if r.Method == http.MethodDelete {
		return "", checkRawDelete(r, query, value)
	}
	return value, checkRawNames(r, rawWriteParameters)
}

func checkRawNames(r *http.Request, allowed []string) error {
	for pair := range strings.SplitSeq(r.URL.RawQuery, "&") {
		name, _, _ := strings.Cut(pair, "=")
		if pair != "" && !slices.Contains(allowed, name) {
			return wire.InvalidField("unknown parameter %.100q: a %s of %s takes %s",
				name, r.Method, wire.RawRoute, strings.Join(allowed, ", "))
		}
	}
	return nil
}

// checkRawDelete also refuses the conditions that the store would ignore in a deletion.
func checkRawDelete(r *http.Request, query url.Values, body string) error {
	if body != "" {
		return wire.InvalidField("a DELETE of %s has no body: send conditions in the URL", wire.RawRoute)
	}
	if exists, err := strconv.ParseBool(query.Get("prevExist")); err == nil && !exists {
		return wire.InvalidField("a DELETE cannot have prevExist=false")
	}
	if index, err := strconv.ParseUint(query.Get("prevIndex"), 10, 64); err == nil && index == 0 {
		return wire.InvalidField("prevIndex cannot be 0, because no key has that index")
	}
	return checkRawNames(r, rawDeleteParameters)
}

// rawResult sets the headers of a successful write, and returns the event to send. Watchers share
// e, so values are omitted from a copy.
func (q *request) rawResult(e *eventhistory.Event) *eventhistory.Event {
	header := q.w.Header()
	header["Cache-Control"] = noStore
	if e.Node.Value != nil { // a deleted key has no tag
		setTag(header, e.Index())
	}
	if !q.omitValues {
		return e
	}
	short := &eventhistory.Event{Action: e.Action, Node: e.Node}
	short.Node.Value = nil
	if e.PrevNode != nil {
		short.PrevNode = new(*e.PrevNode)
		short.PrevNode.Value = nil
	}
	return short
}

// updatesDirectory reports whether the store would take a PUT of an empty value for a change of a
// directory's TTL. The store itself refuses all other writes of a value to a directory.
func updatesDirectory(c *store.Command, v *store.View) bool {
	if c.Val != "" || c.PrevExist == nil || !*c.PrevExist {
		return false
	}
	n, _ := v.Lookup(c.Path)
	return n != nil && n.Dir()
}

// rawNeedsQuorum reports whether this member has to catch up before a read. The client may ask for
// that, or have a tag from a later state than v.
func (q *request) rawNeedsQuorum(v *store.View) bool {
	newest := max(knownTags(q.r.Header["If-None-Match"]).newest(), knownTags(q.r.Header["If-Match"]).newest())
	return q.cmd.Quorum || newest > v.Index
}

// readRaw answers a GET or HEAD, or begins its wait. If the member is still behind the client's tag
// after a quorum read, the cluster has been restored, and the current value is the answer.
func (q *request) readRaw(v *store.View) (err error) {
	path, waits := q.cmd.Path, q.kind == kindRawWait
	if q.rawNeedsQuorum(v) {
		if waits && q.server.Led().Err() != nil {
			return errNoLeader
		}
		v, err = q.quorumView()
		if err != nil {
			return err
		}
	}
	n, refused := q.lookup(v)
	v.CountGet(false, refused == nil)
	known := knownTags(q.r.Header["If-None-Match"])
	required := knownTags(q.r.Header["If-Match"])
	switch {
	case n == nil && !waits:
		return refused
	case n == nil && known.isEmpty() && required.isEmpty():
		return q.waitForKey(v, 0)
	case n == nil:
		return asNotFound(refused, path)
	case n.Dir():
		return store.NewError(store.CodeNotFile, path, v.Index)
	case !required.isEmpty() && !required.has(n.Modified()):
		return store.NewError(store.CodeCompareFailed, "[If-Match != "+wire.Decimal(n.Modified())+"]", v.Index)
	case !known.has(n.Modified()):
		q.status, q.sent = http.StatusOK, q.sendValue(q.w, q.r, v, path, n)
	case waits:
		return q.waitForKey(v, n.Modified())
	default:
		q.status = http.StatusNotModified
		q.sendNotModified(q.w, v, n.Modified())
	}
	return nil
}

// asNotFound is the error of a wait for a key that is missing, also if a file has taken the place of
// one of its directories.
func asNotFound(missing *store.Error, path string) *store.Error {
	if missing.Code == store.CodeKeyNotFound {
		return missing
	}
	return store.NewError(store.CodeKeyNotFound, path, missing.Index)
}

// sendValue answers with the value of the file n, which v has at a path. It returns the bytes sent.
func (h *Handler) sendValue(w http.ResponseWriter, r *http.Request, v *store.View, path string, n *tree.Node) int64 {
	h.setValueHeaders(w, v, n)
	if r.Method == http.MethodHead {
		w.Header()["Content-Length"] = []string{wire.Decimal(uint64(len(n.Value())))}
		w.WriteHeader(http.StatusOK)
		return 0
	}
	if isLong(n) {
		pinned, release := h.gate.Pin(w, r, v, path, memoryOf(n))
		defer release()
		w = pinned
	}
	enc := newEncoder(w)
	defer enc.free()
	for rest := n.Value(); rest != "" && enc.err == nil; {
		piece := min(len(rest), wire.ChunkSize)
		enc.raw(rest[:piece])
		enc.spill()
		rest = rest[piece:]
	}
	enc.end()
	return enc.sent
}

// sendNotModified repeats the client's tag, because curl saves the tag of every response.
func (h *Handler) sendNotModified(w http.ResponseWriter, v *store.View, tag uint64) {
	setTag(w.Header(), tag)
	h.setHeaders(w, v.Index, v)
	w.WriteHeader(http.StatusNotModified)
}
