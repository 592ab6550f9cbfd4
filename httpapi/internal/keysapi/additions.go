package keysapi

import (
	"math"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"pando/config/duration"
	"pando/eventhistory"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/store"
)

// additions are what a read or a watch asks for with parameters that etcd does not have. etcd ignores them, so each is
// harmless there: it gives more, never something else. Most requests have none, and are answered to the byte as by etcd.
type additions struct {
	hidden bool // hidden=true: names that begin with "_", too
	exact  bool // encoding=base64: a value that is no UTF-8 comes whole, as value64
	tag    bool // tag=true: a directory shows its tag

	names bool   // values=false
	limit int    // of children that are shown; 0: all
	after string // show the children behind that name
	depth int    // levels that are shown; 0: all that recursive shows

	excerpt int // bytes that are shown in place of each value; 0: the value
	search

	ends      bool          // a watch ends with a bookmark
	timeout   time.Duration // after that time
	heartbeat time.Duration // a bookmark when a stream was silent for so long; 0: none
	only      []eventhistory.Target
	events    bool // the answer is a stream of Server-Sent Events

	self *self // the request is for what is mapped to its client; nil: for keys
}

// effect says what a parameter does to a listing. Each effect includes the effects before it.
type effect int

const (
	// keepsListing: the listing has the nodes that etcd would show.
	keepsListing effect = iota
	// shapesListing: shapedNode writes the listing. Whatever the parameter leaves out is evident from
	// the listing itself, as from the fields "next" and "count".
	shapesListing
	// filtersListing: the parameter leaves out keys without a trace. The listing is marked as partial,
	// because `import --prune` would otherwise delete those keys.
	filtersListing
)

// addedParameter is a query parameter that etcd does not have.
type addedParameter struct {
	name   string
	effect effect
	set    func(a *additions, value string) (valid bool)
	inUse  func(a *additions) bool // not needed with keepsListing
}

// addedParameters declares the parameters of reads and watches. docs/openapi.yaml has to list them too.
var addedParameters = []addedParameter{
	added("tag", keepsListing, parse.Flag, func(a *additions) *bool { return &a.tag }),
	added("encoding", keepsListing, parseEncoding, func(a *additions) *bool { return &a.exact }),
	added("hidden", shapesListing, parse.Flag, func(a *additions) *bool { return &a.hidden }),
	added("values", shapesListing, parseNegatedFlag, func(a *additions) *bool { return &a.names }),
	added("limit", shapesListing, parse.Count, func(a *additions) *int { return &a.limit }),
	added("depth", shapesListing, parse.Count, func(a *additions) *int { return &a.depth }),
	added("excerpt", shapesListing, parse.Count, func(a *additions) *int { return &a.excerpt }),
	added("after", filtersListing, parseChildName, func(a *additions) *string { return &a.after }),
	added("find", filtersListing, parseSearchText, func(a *additions) *string { return &a.find }),
	added("findValue", filtersListing, parseSearchText, func(a *additions) *string { return &a.findValue }),
	added("countKeys", filtersListing, parse.Flag, func(a *additions) *bool { return &a.countKeys }),

	// These parameters are for watches.
	{name: "waitTimeout", set: (*additions).setTimeout},
	{name: "heartbeat", set: (*additions).setHeartbeat},
	{name: "only", set: (*additions).addTarget},
}

// added declares a parameter that sets one field. The parameter has its effect unless that field is zero.
func added[T comparable](name string, e effect, read func(string, *T) bool, field func(*additions) *T) addedParameter {
	var zero T
	return addedParameter{
		name: name, effect: e,
		set:   func(a *additions, value string) bool { return read(value, field(a)) },
		inUse: func(a *additions) bool { return *field(a) != zero },
	}
}

// noAdditions is shared by all requests without additions. Nobody changes it.
var noAdditions = &additions{}

// given reports whether the request has additions, even if they change nothing, as hidden=false.
func (a *additions) given() bool { return a != noAdditions }

// own returns additions that the caller may change.
func (a *additions) own() *additions {
	if !a.given() {
		return &additions{}
	}
	return a
}

// shaped reports whether a read shows another part of the tree than etcd would.
func (a *additions) shaped() bool { return a.given() && a.hasEffect(shapesListing) }

// filtered reports whether a listing has to be marked as partial.
func (a *additions) filtered() bool { return a.hasEffect(filtersListing) }

func (a *additions) hasEffect(e effect) bool {
	return slices.ContainsFunc(addedParameters, func(p addedParameter) bool { return p.effect >= e && p.inUse(a) })
}

// additionsIn reads the added parameters of a query.
func additionsIn(query string) (*additions, error) {
	a := noAdditions
	for query != "" {
		var pair string
		pair, query, _ = strings.Cut(query, "&")
		name, value, _ := strings.Cut(pair, "=")
		row := slices.IndexFunc(addedParameters, func(p addedParameter) bool { return p.name == name })
		if row < 0 {
			continue
		}
		a = a.own()
		value, err := url.QueryUnescape(value)
		if err != nil || !addedParameters[row].set(a, value) {
			return nil, store.NewError(store.CodeInvalidField, `invalid value for "`+name+`"`, 0)
		}
	}
	if len(a.only) > 1 {
		a.only = distinct(a.only)
	}
	return a, nil
}

// parseAdditions reads the additions of a GET or HEAD. Server-Sent Events also change the command:
// they are a stream that continues after the last event that the client has seen.
func (q *request) parseAdditions() error {
	a, err := additionsIn(q.r.URL.RawQuery)
	if err != nil {
		return err
	}
	if q.cmd.Wait && acceptsEvents(q.r) {
		a = a.own()
		if refused := a.becomeEvents(q.r, &q.cmd); refused != nil {
			return refused
		}
	}
	q.added = a
	for _, t := range q.narrowedTo() {
		if !withinPath(t.Path, q.cmd.Path) {
			return store.NewError(store.CodeInvalidField, `"only" has a path that is not below the key`, 0)
		}
	}
	return nil
}

// narrowedTo returns the paths that take the place of the request's key, both for the client's rights
// and for the work. Only a watch can be narrowed.
func (q *request) narrowedTo() []eventhistory.Target {
	if q.kind != kindWatch {
		return nil
	}
	return q.added.only
}

func distinct(targets []eventhistory.Target) []eventhistory.Target {
	seen := map[eventhistory.Target]bool{}
	return slices.DeleteFunc(targets, func(t eventhistory.Target) (again bool) {
		again, seen[t] = seen[t], true
		return again
	})
}

func parseNegatedFlag(text string, to *bool) bool {
	b, err := strconv.ParseBool(text)
	*to = !b
	return err == nil
}

func parseEncoding(text string, exact *bool) bool {
	*exact = text == "base64"
	return *exact
}

// parseChildName accepts a name, or a whole key.
func parseChildName(text string, to *string) bool {
	*to = path.Base("/" + text)
	return text != ""
}

func parseSearchText(text string, to *string) bool {
	*to = strings.ToLower(text)
	return text != ""
}

func parseSeconds(text string, least time.Duration, to *time.Duration) bool {
	n, err := strconv.ParseUint(text, 10, 64)
	if *to = time.Duration(min(n, math.MaxInt32)) * time.Second; err != nil {
		*to, err = duration.Parse(text, duration.NoUnit)
	}
	return err == nil && *to >= least
}

func (a *additions) setTimeout(value string) bool {
	a.ends = true
	return parseSeconds(value, 0, &a.timeout)
}

func (a *additions) setHeartbeat(value string) bool {
	return parseSeconds(value, time.Second, &a.heartbeat)
}

// addTarget takes one of the paths that a watch is narrowed to. A slash at the end stands for all that is below.
func (a *additions) addTarget(value string) bool {
	if !strings.HasPrefix(value, "/") || parse.TooDeep(value, store.MaxElements) {
		return false
	}
	t := eventhistory.Target{Path: path.Join(wire.KeysPrefix, value), Recursive: strings.HasSuffix(value, "/")}
	a.only = append(a.only, t)
	return true
}

// withinPath reports whether a clean path is dir or below it.
func withinPath(p, dir string) bool {
	return p == dir || strings.HasPrefix(p, strings.TrimSuffix(dir, "/")+"/")
}
