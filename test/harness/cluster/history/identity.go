package history

// idIsOwn expects one cluster ID in all answers, which no earlier cluster of another origin had.
func idIsOwn(e *evidence, report reporter) {
	named := filter(e.answers, func(o *Op) bool { return o.Cluster != 0 })
	if len(named) == 0 {
		return
	}
	first := named[0]
	origin, used := e.h.earlier[first.Cluster]
	if used && origin != e.h.origin {
		report("the cluster from %q has the ID %x of an earlier cluster", e.h.origin, first.Cluster)
	}
	for _, o := range named {
		if o.Cluster != first.Cluster {
			report("%v has the cluster ID %x, and %v has %x", first, first.Cluster, o, o.Cluster)
		}
	}
}

// countersAdvance expects each write to get a higher index than anybody had seen when it was sent, and
// each linearizable answer to have no lower term. A plain read may lag.
func countersAdvance(e *evidence, report reporter) {
	for _, o := range e.ordered {
		if known := e.indexes.before(o.Call); o.acknowledged() && o.Index <= known.Index {
			report("%v came after %v", o, known)
		}
		if known := e.terms.before(o.Call); o.Term != 0 && o.Term < known.Term {
			report("%v in term %d came after %v in term %d", o, o.Term, known, known.Term)
		}
	}
}
