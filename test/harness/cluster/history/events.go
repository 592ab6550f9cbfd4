package history

// eventsAreInOrder finds an event that comes twice or too late.
func eventsAreInOrder(e *evidence, report reporter) {
	for n, w := range e.watches {
		last := w.from
		for _, event := range w.events {
			if event.Index <= last {
				report("%v watcher %d was told %v after index %d", e.api, n, event.change(), last)
			}
			last = event.Index
		}
	}
}

// noEventIsMissing finds a change that a watcher has passed without being told. Either somebody else saw
// the change, or a later event names it as the previous version. A watcher may end at any time.
func noEventIsMissing(e *evidence, report reporter) {
	for n, w := range e.watches {
		told, last := map[change]bool{}, w.from
		versions := map[string]uint64{} // by key, as the events so far have left it
		for _, event := range w.events {
			version, known := versions[event.Key]
			if event.Prev != version && !event.PrevLost && (known || event.Prev > w.from) {
				report("%v watcher %d was told that %v replaces index %d, but its key was at index %d",
					e.api, n, event.change(), event.Prev, version)
			}
			versions[event.Key] = event.Index
			if event.Value == "" {
				versions[event.Key] = 0
			}
			told[event.change()], last = true, max(last, event.Index)
		}
		for _, c := range e.changes {
			if w.from < c.index && c.index <= last && within(c.key, w.dir) && !told[c] {
				report("%v watcher %d was not told %v", e.api, n, c)
			}
		}
	}
}
