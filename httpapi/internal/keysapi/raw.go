package keysapi

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"pando/eventhistory"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/store"
)

var (
	rawMethods = []string{"HEAD,GET,PUT,DELETE"}

	rawReadParameters   = []string{"quorum", "wait", "waitTimeout"}
	rawWriteParameters  = []string{"ttl", "prevValue", "prevIndex", "prevExist", parse.OmitValuesParameter}
	rawDeleteParameters = []string{"prevValue", "prevIndex", "prevExist", parse.OmitValuesParameter}
)

// readRawRequest returns the value that a PUT sends. It refuses whatever the route would otherwise
// ignore, so that a misspelt condition writes nothing.
func (h *Handler) readRawRequest(w http.ResponseWriter, r *http.Request, f *parse.Form, p *progress) (value string, err error) {
	if wire.IsRead(r) {
		return "", checkRawNames(r, rawReadParameters)
	}
	value, err = f.ReadDecoded(w, r, h.BodyBytes)
	if err != nil {
		return "", err
	}
	if r.Header["Content-Range"] != nil {
		return "", wire.InvalidField("a value cannot be written in parts: omit Content-Range")
	}
	query := r.URL.Query() // parse.Command reports a malformed query
	if query.Has(parse.OmitValuesParameter) && !parse.Flag(query.Get(parse.OmitValuesParameter), &p.omitValues) {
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
func rawResult(header http.Header, e *eventhistory.Event, p *progress) *eventhistory.Event {
	header["Cache-Control"] = noStore
	if e.Node.Value != nil { // a deleted key has no tag
		setTag(header, e.Index())
	}
	if !p.omitValues {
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

// isBehind reports whether the client has seen a later state than v, by its tag.
func isBehind(v *store.View, r *http.Request) bool {
	return knownTags(r.Header["If-None-Match"]).newest() > v.Index ||
		knownTags(r.Header["If-Match"]).newest() > v.Index
}

// readRaw answers a GET or HEAD, or begins its wait. If the member is still behind the client's tag
// after a quorum read, the cluster has been restored, and the current value is the answer.
func (h *Handler) readRaw(w http.ResponseWriter, r *http.Request, c *store.Command, a *additions, v *store.View, p *progress) (err error) {
	if c.Quorum || isBehind(v, r) {
		if c.Wait && h.led().Err() != nil {
			return errNoLeader
		}
		v, err = h.quorumView(w, r, c, a, p)
		if err != nil {
			return err
		}
	}
	n, refused := p.lookup(v, c.Path)
	v.CountGet(false, refused == nil)
	known := knownTags(r.Header["If-None-Match"])
	required := knownTags(r.Header["If-Match"])
	switch {
	case n == nil && !c.Wait:
		return refused
	case n == nil && known.isEmpty() && required.isEmpty():
		return h.waitForKey(w, r, c, a, v, 0, p.client)
	case n == nil:
		return asNotFound(refused, c.Path)
	case n.Dir():
		return store.NewError(store.CodeNotFile, c.Path, v.Index)
	case !required.isEmpty() && !required.has(n.Modified()):
		return store.NewError(store.CodeCompareFailed, "[If-Match != "+wire.Decimal(n.Modified())+"]", v.Index)
	case !known.has(n.Modified()):
		p.status, p.sent = http.StatusOK, h.sendValue(w, r, v, c.Path, n)
	case c.Wait:
		return h.waitForKey(w, r, c, a, v, n.Modified(), p.client)
	default:
		p.status = http.StatusNotModified
		h.sendNotModified(w, v, n.Modified())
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
func (h *Handler) sendValue(w http.ResponseWriter, r *http.Request, v *store.View, path string, n *store.Node) int64 {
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
