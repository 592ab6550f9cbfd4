package keysapi

import (
	"net/http"

	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/wire"
	"pando/internal/security/access"
	"pando/store"
	"pando/tree"
)

// read answers a GET or HEAD from a View: docs/dev/spec/keys.md, section 6. Headers and body come from the
// same View, so a watch from X-Etcd-Index+1 on misses nothing.
func (q *request) read(v *store.View) error {
	c, a, w := &q.cmd, q.added, q.w
	n, refused := q.lookup(v)
	v.CountGet(c.Recursive, refused == nil)
	if refused != nil {
		return refused
	}
	tag, err := q.tagOf(v, n)
	if err != nil {
		q.gate.RecordRefusal(q.r, q.client, c, err)
		return err
	}
	q.setHeaders(w, v.Index, v)
	if unchanged(w, q.r, n, tag) {
		q.status = http.StatusNotModified
		w.WriteHeader(q.status)
		return nil
	}
	if isLong(n) {
		long, end, err := q.beginLong(v, n)
		if err != nil {
			return err
		}
		defer end()
		w = long
	}
	enc := newEncoder(w)
	defer enc.free()
	enc.head, enc.exact, enc.tag = c.Method == http.MethodHead, a.exact, tag
	if n.Dir() || n.Expiration() != 0 {
		enc.now = q.agreedNow()
	}
	key := wire.ClientKey(c.Path)
	switch {
	case a.self == nil:
	case a.self.asked == "": // the budget has treated this request as a read of all keys
		n, enc.mapped = a.self.root(v)
	default:
		key = wire.ClientKey(a.self.shown(c.Path))
	}
	enc.raw(`{"action":"get","node":{`)
	enc.topNode(n, key, c.Recursive, a)
	enc.raw("}\n")
	enc.end()
	q.status, q.sent = enc.status, enc.sent
	return nil
}

func (q *request) readWithQuorum() error {
	v, err := q.quorumView()
	if err != nil {
		return err
	}
	return q.read(v)
}

// quorumView returns a View that has every write which was acknowledged before the call, if the
// client may still read by that View.
func (q *request) quorumView() (*store.View, error) {
	if err := q.server.ReadBarrier(wire.DetachedContext(q.r)); err != nil {
		return nil, err
	}
	v, _, err := q.authorize(anyPassword)
	q.executed = q.Now().Sub(q.started)
	return v, err
}

// lookup finds the request's key in v, unless mustWait has found the key there.
func (q *request) lookup(v *store.View) (*tree.Node, *store.Error) {
	if q.found != nil {
		return q.found, nil
	}
	return v.Lookup(q.cmd.Path)
}

// isLong reports whether the answer with a node has to be charged to the budget.
func isLong(n *tree.Node) bool { return memoryOf(n) > wire.ChunkSize }

// beginLong returns the writer for a read of the large node n, which the member's own View v has.
func (q *request) beginLong(v *store.View, n *tree.Node) (_ http.ResponseWriter, end func(), err error) {
	w, release := q.gate.Pin(q.w, q.r, v, q.cmd.Path, memoryOf(n))
	if !q.searches(n) {
		return w, release, nil
	}
	leave, err := q.gate.Enter(q.r, access.Search, q.user())
	if err != nil {
		release()
		return nil, nil, err
	}
	return gate.LeaveOnWrite(w, leave), func() {
		leave()
		release()
	}, nil
}

// topNode appends the node that a GET has asked for, after its opening brace.
func (e *encoder) topNode(n *tree.Node, key string, recursive bool, a *additions) {
	e.beginAt(key)
	switch {
	case !a.shaped():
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
func (e *encoder) node(n *tree.Node, list, recursive bool) {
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
func (e *encoder) children(n *tree.Node, recursive bool) {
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
func (q *request) searches(n *tree.Node) bool {
	if q.added.findValue != "" && memoryOf(n) > shortSearchBytes {
		return true
	}
	silent := q.cmd.Method == http.MethodHead || q.added.search.asked()
	large := n.Len() > shortSearchNodes || (q.cmd.Recursive && n.Below().Nodes > shortSearchNodes)
	return silent && large
}

// memoryOf is about how many bytes a node keeps in memory, with all that is below it.
func memoryOf(n *tree.Node) int64 {
	const perNode = 64
	below := n.Below()
	return int64(len(n.Value())) + below.Bytes + below.Nodes*perNode
}
