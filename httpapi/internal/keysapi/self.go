package keysapi

import (
	"cmp"
	"maps"
	"mime"
	"net/http"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"pando/eventhistory"
	"pando/httpapi/internal/wire"
	"pando/internal/security/auth"
	"pando/store"
	"pando/tree"
)

const (
	selfRoute = "/v2/self"
	// selfPrefix has what belongs to whom: ADDRESS/NAME or NETWORK/BITS/NAME, each with the key of a directory or file as
	// its value.
	selfPrefix = wire.KeysPrefix + "/_self"
)

// self is a client as the mapping sees it.
type self struct {
	ip    netip.Addr
	names map[string]string // NAME → its key, clean
	files []string          // the paths of the mappings in names
	asked string            // the NAME in the request; "" for all names
	from  uint64            // the index from which a watch shows events of those keys

	checked *tree.Node // the version of selfPrefix that lostMapping has seen last
}

// ServeSelf answers as the keys API does for the keys that are mapped to the client's address. Keys begin with the NAME there.
func (h *Handler) ServeSelf(w http.ResponseWriter, r *http.Request) {
	w.Header()["Cache-Control"] = noStore // a cache would give one machine's keys to another
	q := h.newRequest(w, r, selfRoute)
	q.client = h.gate.Count(r, "")
	if err := q.answerSelf(); err != nil {
		h.gate.RecordRefusal(r, q.client, nil, err)
		h.fail(w, r, err)
	}
	q.client.Transferred(requestBytes(r) + int(q.sent))
}

func (q *request) answerSelf() error {
	asked := strings.TrimSuffix(strings.TrimPrefix(q.r.URL.Path, selfRoute), "/")
	if err := q.parse(asked); err != nil {
		return err
	}
	if err := q.server.WaitReady(wire.DetachedContext(q.r)); err != nil {
		return err
	}
	if q.cmd.Quorum {
		if err := q.server.ReadBarrier(wire.DetachedContext(q.r)); err != nil {
			return err
		}
	}
	v, c := q.server.View(), &q.cmd
	who := whoIs(v, originOf(q.r, q.TrustedProxies))
	name, below, _ := strings.Cut(strings.TrimPrefix(asked, "/"), "/")
	if _, mapped := who.names[name]; name != "" && !mapped {
		return store.NewError(store.CodeKeyNotFound, wire.KeysPrefix+"/"+name, v.Index)
	}
	who.asked = name
	asText := prefersText(q.r)
	// An address is no login, so it gives no right to shared keys that v3 protects.
	if now := q.gate.Guard.At(v); name == "" {
		maps.DeleteFunc(who.names, func(_, key string) bool { return now.HidesFromV2(key, true) })
	} else if now.HidesFromV2(path.Join(who.names[name], below), c.Recursive || asText) {
		return auth.ErrDenied
	}
	q.added = q.added.own()
	q.added.hidden, q.added.tag, q.added.self = false, false, who
	switch {
	case q.kind == kindWatch:
		q.added.only = who.targets(name, below, c.Recursive)
		// The watcher must see each change of the mapping after v, whatever index the client asks for.
		who.from = cmp.Or(c.Since, v.Index+1)
		c.Since = min(who.from, v.Index+1)
		return q.watch(nil)
	case asText:
		pinned, release := q.gate.Pin(q.w, q.r, v, "/", memoryOf(v.Root()))
		defer release()
		return q.tellSelf(pinned, v, who, below)
	}
	c.Path = path.Join(wire.KeysPrefix, who.names[name], below)
	err := q.read(v)
	if missing, ok := err.(*store.Error); ok {
		return store.NewError(missing.Code, who.shown(missing.Cause), missing.Index)
	}
	return err
}

// prefersText reports whether Accept ranks plain text above JSON. In a tie, the earlier type wins.
func prefersText(r *http.Request) (text bool) {
	best := 0.0
	for offer := range strings.SplitSeq(r.Header.Get("Accept"), ",") {
		kind, parameters, _ := mime.ParseMediaType(offer)
		quality, _ := strconv.ParseFloat(cmp.Or(parameters["q"], "1"), 64) // an unreadable offer is ignored
		if quality > best && (kind == "text/plain" || kind == "application/json") {
			best, text = quality, kind == "text/plain"
		}
	}
	return text
}

// originOf is the address that a request is from. A trusted proxy speaks for others, so the last
// address in its list that is no such proxy counts. If the proxy speaks for a client whose address
// cannot be read, the result is the zero address, to which nothing is mapped. So it is if any other
// proxy speaks for another machine, which must not get that proxy's keys.
func originOf(r *http.Request, proxies []netip.Prefix) netip.Addr {
	forwarded := strings.Split(strings.Join(r.Header["X-Forwarded-For"], ","), ",")
	if r.Header["X-Forwarded-For"] == nil && r.Header["Forwarded"] != nil {
		forwarded = []string{"unknown"} // the header Forwarded is not read, but it shows that there is a client
	}
	ip := addressIn(wire.ClientAddress(r))
	for _, entry := range slices.Backward(forwarded) {
		entry = strings.TrimSpace(entry)
		named := addressIn(entry)
		switch {
		case entry == "":
		case slices.ContainsFunc(proxies, func(p netip.Prefix) bool { return p.Contains(ip) }):
			ip = named
		case named != ip && !named.IsLoopback():
			return netip.Addr{}
		}
	}
	return ip
}

// addressIn reads an address with or without a port. Any other text gives the zero address.
func addressIn(text string) netip.Addr {
	if withPort, err := netip.ParseAddrPort(text); err == nil {
		return withPort.Addr().Unmap()
	}
	ip, _ := netip.ParseAddr(strings.Trim(text, "[]"))
	return ip.Unmap()
}

// whoIs reads the mapping for an address.
func whoIs(v *store.View, ip netip.Addr) *self {
	who := &self{ip: ip, names: map[string]string{}}
	for _, dir := range who.mappingDirs() {
		n, missing := v.Lookup(dir)
		if missing != nil {
			continue
		}
		for child := range n.Children() {
			key := mappedKey(child)
			if key == "" {
				continue
			}
			if _, known := who.names[child.Name()]; !known {
				who.names[child.Name()] = key
				who.files = append(who.files, dir+"/"+child.Name())
			}
		}
	}
	return who
}

// mappedKey returns the clean key that a node maps. It is "" for a directory, and for a value that a PUT
// has emptied.
func mappedKey(n *tree.Node) string {
	key := strings.TrimSpace(n.Value())
	if key == "" {
		return ""
	}
	return path.Clean("/" + key)
}

// networks yields every network that contains the client, the smallest first.
func (s *self) networks(yield func(netip.Prefix) bool) {
	for bits := s.ip.BitLen(); bits >= 0; bits-- {
		network, _ := s.ip.Prefix(bits) // bits is within the address's length
		if !yield(network) {
			return
		}
	}
}

// mappingDirs returns the directories that may map names for the client. The first directory that
// has a NAME wins.
func (s *self) mappingDirs() []string {
	if !s.ip.IsValid() {
		return nil
	}
	dirs := []string{selfPrefix + "/" + s.ip.String()}
	for network := range s.networks {
		dirs = append(dirs, selfPrefix+"/"+network.String())
	}
	return dirs
}

// targets are the keys of a watch, and the mapping. concerns leaves out the mappings of other clients.
func (s *self) targets(name, below string, recursive bool) []eventhistory.Target {
	all := []eventhistory.Target{{Path: selfPrefix, Recursive: true}}
	for mapped, key := range s.names {
		if name == "" || name == mapped {
			all = append(all, eventhistory.Target{Path: path.Join(wire.KeysPrefix, key, below), Recursive: recursive || name == ""})
		}
	}
	for _, file := range s.files {
		if strings.HasPrefix(path.Base(file), "_") { // a recursive target skips hidden names
			all = append(all, eventhistory.Target{Path: file})
		}
	}
	return all
}

// concerns reports whether an event of one of the targets is for this client. remaps says that the
// event may have changed the client's mapping.
func (s *self) concerns(e *eventhistory.Event) (concerned, remaps bool) {
	if !withinPath(e.Node.Key, selfPrefix) {
		return e.Index() >= s.from, false
	}
	remaps = s.isMappedBy(e.Node.Key)
	return remaps, remaps
}

// isMappedBy reports whether a path below selfPrefix is in one of mappingDirs, or above one of them.
func (s *self) isMappedBy(storePath string) bool {
	if storePath == selfPrefix {
		return true
	}
	parts := strings.Split(strings.TrimPrefix(storePath, selfPrefix+"/"), "/")
	ip, err := netip.ParseAddr(parts[0])
	if err != nil {
		return false
	}
	if ip.Unmap() == s.ip {
		return true
	}
	for network := range s.networks {
		if network.Addr() == ip && (len(parts) == 1 || parts[1] == strconv.Itoa(network.Bits())) {
			return true
		}
	}
	return false
}

// lostMapping reports whether a mapping of the watch has ended without an event for the watch. A refresh
// can replace a mapping by a directory, and a more specific mapping can override a hidden name.
func (s *self) lostMapping(v *store.View) bool {
	mappings, _ := v.Lookup(selfPrefix)
	if mappings == s.checked {
		return false
	}
	s.checked = mappings
	current := sync.OnceValue(func() []string { return whoIs(v, s.ip).files })
	return slices.ContainsFunc(s.files, func(file string) bool {
		n, _ := v.Lookup(file)
		switch {
		case n == nil: // the event of the removal will end the watch
			return false
		case s.asked != "" && s.asked != n.Name():
			return false
		case n.Dir():
			return true
		}
		return n.Hidden() && !slices.Contains(current(), file)
	})
}

// shown turns a path in the store into the path that this client sees. Both begin with wire.KeysPrefix.
// The client does not learn where its keys are, so a directory above them appears as the name itself.
func (s *self) shown(storePath string) string {
	key, name := cmp.Or(wire.ClientKey(storePath), "/"), s.asked
	if name == "" {
		name = s.closestName(key)
	}
	if name == "" || !withinPath(key, s.names[name]) {
		return wire.KeysPrefix + "/" + name
	}
	return path.Join(wire.KeysPrefix, name, strings.TrimPrefix(key, s.names[name]))
}

// closestName returns the NAME of the deepest mapping that contains key, or "". In a tie, the name
// that sorts first wins.
func (s *self) closestName(key string) (closest string) {
	for _, name := range slices.Sorted(maps.Keys(s.names)) {
		dir := s.names[name]
		if withinPath(key, dir) && len(dir) > len(s.names[closest]) {
			closest = name
		}
	}
	return closest
}

// sorted are the NAMEs that lead to something.
func (s *self) sorted(v *store.View) (names []string, nodes []*tree.Node) {
	for _, name := range slices.Sorted(maps.Keys(s.names)) {
		if n, err := v.Lookup(path.Join(wire.KeysPrefix, s.names[name])); err == nil {
			names, nodes = append(names, name), append(nodes, n)
		}
	}
	return names, nodes
}

// root makes up a directory with a child for each NAME. Its children are stand-ins, because a
// renamed node would be a copy of the value.
func (s *self) root(v *store.View) (*tree.Node, standIns) {
	dir, mapped := tree.NewDraft(), standIns{}
	names, nodes := s.sorted(v)
	for i, name := range names {
		child := tree.NewFile(name, "", tree.Attr{})
		dir.Add(child)
		mapped[child] = nodes[i]
	}
	return dir.Finish("", tree.Attr{}), mapped
}

// tellSelf answers with a line for each key, KEY<TAB>VALUE, for shell scripts.
func (h *Handler) tellSelf(w http.ResponseWriter, v *store.View, who *self, below string) error {
	names, nodes := who.sorted(v)
	if name := who.asked; name != "" {
		i := slices.Index(names, name)
		reached := -1
		if i >= 0 {
			nodes[0], reached = nodes[i].Lookup("/" + below)
		}
		if names = []string{path.Join(name, below)}; below != "" && reached <= len(below) || i < 0 {
			return store.NewError(store.CodeKeyNotFound, wire.KeysPrefix+"/"+names[0], v.Index)
		}
	}
	h.setHeaders(w, v.Index, v)
	w.Header()["Content-Type"] = wire.TypeText
	enc := newEncoder(w)
	defer enc.free()
	for i, name := range names {
		enc.path = append(enc.path[:0], "/"+name...)
		enc.lines(nodes[i])
	}
	enc.end()
	return nil
}

// oneLine keeps a value within its line.
var oneLine = strings.NewReplacer("\\", `\\`, "\n", `\n`, "\t", `\t`)

// oneColumn keeps a key within its column. It leaves backslashes alone, which systemd's names have.
var oneColumn = strings.NewReplacer("\n", `\n`, "\t", `\t`)

// lines appends the files at and below a node, whose key is in e.path without escapes.
func (e *encoder) lines(n *tree.Node) {
	above := len(e.path)
	if !n.Dir() {
		e.raw(oneColumn.Replace(string(e.path)) + "\t" + oneLine.Replace(n.Value()) + "\n")
		e.spill()
		return
	}
	for child := range n.Children() {
		if !child.Hidden() && e.err == nil {
			e.path = append(append(e.path[:above], '/'), child.Name()...)
			e.lines(child)
		}
	}
}

// event is one of the tree as this client sees it. Of a mapping that has changed it learns the NAME: it has to read again.
func (s *self) event(e *eventhistory.Event) *eventhistory.Event {
	if _, remaps := s.concerns(e); remaps {
		name := path.Base(e.Node.Key)
		if e.Node.Dir || e.PrevNode != nil && e.PrevNode.Dir {
			name = ""
		}
		return &eventhistory.Event{Action: e.Action, Node: eventhistory.Node{
			Key: wire.KeysPrefix + "/" + name, ModifiedIndex: e.Node.ModifiedIndex, CreatedIndex: e.Node.CreatedIndex,
		}}
	}
	seen := &eventhistory.Event{Action: e.Action, Node: e.Node}
	seen.Node.Key = s.shown(e.Node.Key)
	if e.PrevNode != nil {
		before := *e.PrevNode
		before.Key = seen.Node.Key
		seen.PrevNode = &before
	}
	return seen
}
