package httpapi

import (
	"strings"
	"time"

	"pando/store"
)

// finder appends the nodes whose names contain a text, wherever they are, as one list.
type finder struct {
	*encoder
	asked *additions
	found int
	seen  int
}

// restAfter is how many names a finder looks at before it makes room for short requests, as a long answer does.
const restAfter = 4096

// within looks at what is in a directory whose key is in path. levels is how many levels it looks at: 0 for all.
func (f *finder) within(n *store.Node, levels int) {
	above := len(f.path)
	for child := range n.Children() {
		if f.err != nil || f.found == f.asked.limit && f.found > 0 {
			return
		}
		if child.Hidden() && !f.asked.hidden {
			continue
		}
		f.enter(child.Name())
		f.look(child)
		if child.Dir() && levels != 1 {
			f.within(child, max(0, levels-1))
		}
		f.leave(above)
	}
}

func (f *finder) look(n *store.Node) {
	if f.seen++; f.seen%restAfter == 0 {
		time.Sleep(rest)
	}
	if !strings.Contains(strings.ToLower(n.Name()), f.asked.find) {
		return
	}
	if f.found++; f.found > 1 {
		f.raw(",")
	}
	f.raw("{")
	f.shapedNode(n, -1, f.asked, false)
}
