package store

import (
	"iter"

	"pando/eventhistory"
	"pando/tree"
)

// history reads the ring of past events, which may begin anywhere. root is the snapshot's tree, or
// nil if that has not been read yet.
func (d *decoder) history(root *tree.Node) iter.Seq[*eventhistory.Event] {
	return func(yield func(*eventhistory.Event) bool) {
		values, wanted := &knownValues{root: root}, true
		d.inside("EventHistory", func() {
			d.inside("Queue", func() {
				d.inside("Events", func() {
					for d.open('['); d.element(); {
						if !d.null() {
							e := d.event(values)
							wanted = wanted && yield(e)
						}
					}
				})
			})
		})
	}
}

// knownValues lets restored events share values, as they did when they were applied.
type knownValues struct {
	root *tree.Node
	last eventhistory.Node // of the event before
}

// share returns a value of key as a string. It makes a copy only if it knows none.
func (k *knownValues) share(key string, value []byte) string {
	if k.last.Key == key && k.last.Value != nil && *k.last.Value == string(value) {
		return *k.last.Value
	}
	if k.root != nil {
		if n, reached := k.root.Lookup(key); reached == len(key) && n.Value() == string(value) {
			return n.Value()
		}
	}
	return string(value)
}

// inside reads one field of an object and passes over the others.
func (d *decoder) inside(name string, read func()) {
	for d.open('{'); d.field(); {
		if string(d.token) == name {
			read()
		} else {
			d.skip()
		}
	}
}

func (d *decoder) event(values *knownValues) *eventhistory.Event {
	e := &eventhistory.Event{}
	for d.open('{'); d.field(); {
		switch string(d.token) {
		case "action":
			e.Action = d.action()
		case "node":
			e.Node = d.eventNode(values)
		case "prevNode":
			if !d.null() {
				e.PrevNode = new(d.eventNode(values))
			}
		case "refresh":
			e.Refresh = d.bool()
		default:
			d.skip()
		}
	}
	if e.Action == "" || e.Node.Key == "" || e.Node.ModifiedIndex == 0 {
		d.fail("an event without action, key or index")
	}
	if e.PrevNode != nil && e.PrevNode.Key == e.Node.Key {
		e.PrevNode.Key = e.Node.Key // one copy
	}
	values.last = e.Node
	return e
}

// action reads what happened. Only what has a name can have happened: answers and images write it as it is.
func (d *decoder) action() string {
	d.text()
	for _, a := range actions {
		if a == string(d.token) {
			return a
		}
	}
	d.fail("%.40q is not an action", d.token)
	return ""
}

func (d *decoder) eventNode(values *knownValues) (n eventhistory.Node) {
	var key string // the exact one, if it is not UTF-8
	var hasValue, packed bool
	for d.open('{'); d.field(); {
		switch string(d.token) {
		case "key":
			n.Key = d.string()
		case "value":
			hasValue, packed = true, d.value(0)
		case "dir":
			n.Dir = d.bool()
		case "expiration":
			n.Expiration = d.time()
		case "ttl":
			n.TTL = d.int()
		case "modifiedIndex":
			n.ModifiedIndex = d.uint()
		case "createdIndex":
			n.CreatedIndex = d.uint()
		case "pandoKey":
			key = d.exact()
		case "pandoValue":
			d.exactValue(0)
			hasValue, packed = true, false
		default:
			d.skip()
		}
	}
	if key != "" {
		n.Key = key
	}
	if packed {
		d.texts = unpack(d.texts)
	}
	if hasValue {
		n.Value = new(values.share(n.Key, d.texts))
	}
	d.texts = d.texts[:0]
	return n
}
