package keysapi

import (
	"net/http"

	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/wire"
	"pando/internal/guard/access"
	"pando/store"
)

// read answers a GET or HEAD from a View: docs/dev/spec/keys.md, section 6. Headers and body come from the
// same View, so a watch from X-Etcd-Index+1 on misses nothing.
func (h *Handler) read(w http.ResponseWriter, r *http.Request, c *store.Command, a *additions, v *store.View, p *progress) error {
	n, refused := p.lookup(v, c.Path)
	v.CountGet(c.Recursive, refused == nil)
	if refused != nil {
		return refused
	}
	tag, err := h.tagOf(r, c, a, v, n)
	if err != nil {
		h.gate.RecordRefusal(r, p.client, c, err)
		return err
	}
	h.setHeaders(w, v.Index, v)
	if unchanged(w, r, n, tag) {
		p.status = http.StatusNotModified
		w.WriteHeader(p.status)
		return nil
	}
	if isLong(n) {
		long, end, err := h.beginLong(w, r, c, a, v, p.user())
		if err != nil {
			return err
		}
		defer end()
		w = long
	}
	enc := newEncoder(w)
	defer enc.free()
	enc.head = c.Method == http.MethodHead
	if n.Dir() || n.Expiration() != 0 {
		enc.now = h.agreedNow()
	}
	key := wire.ClientKey(c.Path)
	if a != nil {
		enc.exact, enc.tag = a.exact, tag
		switch {
		case a.self == nil:
		case a.self.asked == "": // the budget has treated this request as a read of all keys
			n, enc.mapped = a.self.root(v)
		default:
			key = wire.ClientKey(a.self.shown(c.Path))
		}
	}
	enc.raw(`{"action":"get","node":{`)
	enc.topNode(n, key, c.Recursive, a)
	enc.raw("}\n")
	enc.end()
	p.status, p.sent = enc.status, enc.sent
	return nil
}

// lookup is v.Lookup, unless an earlier step has found the node.
func (p *progress) lookup(v *store.View, path string) (*store.Node, *store.Error) {
	if p.found != nil {
		return p.found, nil
	}
	return v.Lookup(path)
}

// isLong reports whether the answer with a node has to be charged to the budget.
func isLong(n *store.Node) bool { return memoryOf(n) > wire.ChunkSize }

// beginLong returns the writer for a read of a large node of the member's own tree.
func (h *Handler) beginLong(w http.ResponseWriter, r *http.Request, c *store.Command, a *additions, v *store.View, user string) (_ http.ResponseWriter, end func(), err error) {
	n, _ := v.Lookup(c.Path)
	w, release := h.gate.Pin(w, r, v, c.Path, memoryOf(n))
	if !searches(c, a, n) {
		return w, release, nil
	}
	leave, err := h.gate.Enter(r, access.Search, user)
	if err != nil {
		release()
		return nil, nil, err
	}
	return gate.LeaveOnWrite(w, leave), func() {
		leave()
		release()
	}, nil
}

// topNode appends the node that a GET has asked for, after its opening brace. a may be nil.
func (e *encoder) topNode(n *store.Node, key string, recursive bool, a *additions) {
	e.beginAt(key)
	switch {
	case a == nil || !a.shaped():
		if key != "" {
			e.key()
			e.raw(",")
		}
		e.node(n, true, recursive)
	case recursive:
		e.shapedNode(n, a.depth, a, true)
	default:
		e.shapedNode(n, 1, a, true)
	}
}

// node appends a node after its key, with the closing brace. The children of a directory are always
// sorted by name. It visits no further nodes once the client has gone away.
func (e *encoder) node(n *store.Node, list, recursive bool) {
	if n.Dir() {
		e.dir()
	} else {
		e.value(n.Value())
	}
	e.expiration(n.Expiration())
	if n.Expiration() != 0 {
		e.ttl(store.RemainingTTL(n.Expiration(), e.now))
	}
	if list && n.Dir() {
		e.children(n, recursive)
	}
	e.indexes(n.Modified(), n.Created())
	e.raw("}")
	e.spill()
}

// children appends the visible children of a directory, and nothing if there are none.
func (e *encoder) children(n *store.Node, recursive bool) {
	separator := `,"nodes":[`
	above := len(e.path)
	for child := range n.Children() {
		if e.err != nil {
			break
		}
		node := e.listed(child, false)
		if node == nil {
			continue
		}
		e.raw(separator)
		separator = ","
		e.enter(child.Name())
		e.raw("{")
		e.key()
		e.raw(",")
		e.node(node, recursive, recursive)
		e.leave(above)
	}
	if separator == "," {
		e.raw("]")
	}
}

// searches reports whether a read walks much of the tree without sending it. Other reads go at the
// pace of their clients, and end at the first write after those have left.
func searches(c *store.Command, a *additions, n *store.Node) bool {
	if a != nil && a.findValue != "" && memoryOf(n) > shortSearchBytes {
		return true
	}
	silent := c.Method == http.MethodHead || a != nil && a.search.asked()
	return silent && (n.Len() > shortSearchNodes || c.Recursive && n.Below().Nodes > shortSearchNodes)
}

// memoryOf is about how many bytes a node keeps in memory, with all that is below it.
func memoryOf(n *store.Node) int64 {
	const perNode = 64
	below := n.Below()
	return int64(len(n.Value())) + below.Bytes + below.Nodes*perNode
}
