package httpapi

import (
	"math"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"pando/eventhistory"
	"pando/internal/host/duration"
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

// shaped reports whether a read shows another part of the tree than etcd would.
func (a *additions) shaped() bool {
	return a.hidden || a.names || a.limit > 0 || a.after != "" || a.depth > 0 || a.excerpt > 0 || a.search.asked()
}

// additionsOf reads them from a GET or HEAD that has been understood otherwise. nil: there are none. Server-Sent Events
// change the command: they are a stream that goes on after the last event that the client has seen.
func additionsOf(r *http.Request, c *store.Command) (*additions, *store.Error) {
	var a *additions
	for rest := r.URL.RawQuery; rest != ""; {
		var pair string
		pair, rest, _ = strings.Cut(rest, "&")
		name, value, _ := strings.Cut(pair, "=")
		set := setterOf(name)
		if set == nil {
			continue
		}
		value, err := url.QueryUnescape(value)
		if a == nil {
			a = &additions{}
		}
		if err != nil || !set(a, value) {
			return nil, store.NewError(store.CodeInvalidField, `invalid value for "`+name+`"`, 0)
		}
	}
	if c.Wait && acceptsEvents(r) {
		if a == nil {
			a = &additions{}
		}
		if err := a.becomeEvents(r, c); err != nil {
			return nil, err
		}
	}
	if a != nil && !c.Wait {
		a.only = nil
	} else if a != nil {
		a.only = distinct(a.only)
	}
	for _, t := range a.targets() {
		if !withinPath(t.Path, c.Path) {
			return nil, store.NewError(store.CodeInvalidField, `"only" has a path that is not below the key`, 0)
		}
	}
	return a, nil
}

func distinct(targets []eventhistory.Target) []eventhistory.Target {
	seen := map[eventhistory.Target]bool{}
	return slices.DeleteFunc(targets, func(t eventhistory.Target) (again bool) {
		again, seen[t] = seen[t], true
		return again
	})
}

func (a *additions) targets() []eventhistory.Target {
	if a == nil {
		return nil
	}
	return a.only
}

// setterOf finds what a parameter sets; the function returns false for a value that it cannot have. nil: it is no addition.
func setterOf(name string) func(a *additions, value string) bool {
	switch name {
	case "hidden":
		return func(a *additions, v string) bool { return parseFlag(v, &a.hidden) }
	case "tag":
		return func(a *additions, v string) bool { return parseFlag(v, &a.tag) }
	case "encoding":
		return func(a *additions, v string) bool {
			a.exact = v == "base64"
			return a.exact
		}
	case "values":
		return func(a *additions, v string) bool {
			shown := true
			ok := parseFlag(v, &shown)
			a.names = !shown
			return ok
		}
	case "limit":
		return func(a *additions, v string) bool { return parseCount(v, &a.limit) }
	case "after":
		return func(a *additions, v string) bool {
			a.after = path.Base("/" + v) // a whole key is as good as its name
			return v != ""
		}
	case "depth":
		return func(a *additions, v string) bool { return parseCount(v, &a.depth) }
	case "find":
		return func(a *additions, v string) bool {
			a.find = strings.ToLower(v)
			return v != ""
		}
	case "findValue":
		return func(a *additions, v string) bool {
			a.findValue = strings.ToLower(v)
			return v != ""
		}
	case "countKeys":
		return func(a *additions, v string) bool { return parseFlag(v, &a.countKeys) }
	case "excerpt":
		return func(a *additions, v string) bool { return parseCount(v, &a.excerpt) }
	case "waitTimeout":
		return func(a *additions, v string) bool {
			a.ends = true
			return parseSeconds(v, 0, &a.timeout)
		}
	case "heartbeat":
		return func(a *additions, v string) bool { return parseSeconds(v, time.Second, &a.heartbeat) }
	case "only":
		return (*additions).addTarget
	}
	return nil
}

func parseFlag(text string, to *bool) bool {
	b, err := strconv.ParseBool(text)
	*to = b
	return err == nil
}

func parseCount(text string, to *int) bool {
	n, err := strconv.ParseUint(text, 10, 31)
	*to = int(n)
	return err == nil && n > 0
}

func parseSeconds(text string, least time.Duration, to *time.Duration) bool {
	n, err := strconv.ParseUint(text, 10, 64)
	if *to = time.Duration(min(n, math.MaxInt32)) * time.Second; err != nil {
		*to, err = duration.Parse(text, duration.NoUnit)
	}
	return err == nil && *to >= least
}

// addTarget takes one of the paths that a watch is narrowed to. A slash at the end stands for all that is below.
func (a *additions) addTarget(value string) bool {
	if !strings.HasPrefix(value, "/") || tooDeep(value, maxDepth) {
		return false
	}
	t := eventhistory.Target{Path: path.Join(keysPrefix, value), Recursive: strings.HasSuffix(value, "/")}
	a.only = append(a.only, t)
	return true
}

// withinPath reports whether a clean path is dir or below it.
func withinPath(p, dir string) bool {
	return p == dir || strings.HasPrefix(p, strings.TrimSuffix(dir, "/")+"/")
}
