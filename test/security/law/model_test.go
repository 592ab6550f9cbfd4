//go:build long

package law

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

type api int

const (
	v2 api = iota
	v3
)

func (a api) other() api     { return 1 - a }
func (a api) String() string { return [...]string{"v2", "v3"}[a] }

// role is a role of one API.
type role struct {
	api  api
	name string
}

// grant is a permission of a role. In v2, key is a pattern. In v3, key and end are a range.
type grant struct {
	role
	key, end    string
	read, write bool
}

// rules are all that decides about rights at one time. At least one API has passwords, because
// otherwise everybody is root. The slices are never changed in place.
type rules struct {
	passwords [2]bool // by API
	grants    []grant
	withdrawn []role // from the user of the same name
	shares    []string
	dropped   [2]bool  // by API: the share that ended last has removed this copy
	mapped    []string // the keys and directories that /v2/self maps to the clients' address
	retired   []string // the users' earlier passwords

	selfManaged bool // the cluster was made with --init
}

func (r rules) isShared(key string) bool {
	return slices.ContainsFunc(r.shares, func(dir string) bool { return isBelow(key, dir) })
}

func (r rules) isMapped(key string) bool {
	return slices.ContainsFunc(r.mapped, func(to string) bool { return key == to || isBelow(key, to) })
}

func isBelow(key, dir string) bool { return strings.HasPrefix(key, strings.TrimSuffix(dir, "/")+"/") }

// grantsOf returns the permissions that count for a client in an API that has passwords.
func (r rules) grantsOf(c client, a api) []grant {
	held := role{a, c.role}
	counts := func(g grant) bool {
		if g.role == (role{a, guest}) {
			return c.guest
		}
		return g.role == held && !slices.Contains(r.withdrawn, held)
	}
	return slices.DeleteFunc(slices.Clone(r.grants), func(g grant) bool { return !counts(g) })
}

// allows is the table "Who may do what", for keys. permits says which permissions would do.
func (r rules) allows(c client, through api, shared bool, permits func(grant) bool) bool {
	if c == outcast {
		return false
	}
	if shared && r.passwords[through.other()] {
		c.guest = false
	} else if !r.passwords[through] {
		return true
	}
	return r.passwords[through] && slices.ContainsFunc(r.grantsOf(c, through), permits)
}

// mayRead reports whether a client may read a key. In v2, a write also shows the old value.
func (r rules) mayRead(c client, through api, key string, shared, writing bool) bool {
	return r.allows(c, through, shared, func(g grant) bool {
		return g.reaches(key) && (g.read || (g.write && writing && through == v2))
	})
}

// mayWrite reports whether a client may change the key that an API has.
func (r rules) mayWrite(c client, through, in api, key string) bool {
	shared := r.isShared(key)
	if through != in && !shared {
		return false
	}
	if through == v2 && r.passwords[v2] && isBelow(key, mappings) {
		return false
	}
	return r.allows(c, through, shared, func(g grant) bool { return g.write && g.reaches(key) })
}

// reaches reports whether a permission covers a key. In v2, the right to a directory reaches the keys
// directly in it.
func (g grant) reaches(key string) bool {
	if g.api == v3 {
		return key == g.key || (key > g.key && (key < g.end || g.end == toLastKey))
	}
	paths := []string{key, path.Dir(key)}
	return slices.ContainsFunc(paths, func(p string) bool { return g.matches(p) || g.matches(p+"/") })
}

func (g grant) matches(path string) bool {
	if prefix, open := strings.CutSuffix(g.key, "*"); open {
		return strings.HasPrefix(path, prefix)
	}
	return path == g.key
}

// secret is a name or a value that root has planted, and that no request contains.
type secret struct {
	api   api
	key   string
	epoch int // in which it was planted
}

// presence says how an API has a secret, be it only in its history.
type presence int

const (
	absent  presence = iota
	own              // as any other key of that API
	guarded          // in a share, or in a copy that the end of a share has removed
)

// history has the rules of each epoch. Each change of the rules begins an epoch.
type history []rules

func (h history) epoch() int { return len(h) - 1 }
func (h history) now() rules { return h[h.epoch()] }

// ever reports whether a condition has held in an epoch since the given one, while a secret existed.
// The condition gets the secret's presence in an API.
func (h history) ever(since int, s secret, in api, holds func(rules, presence) bool) bool {
	state, wasShared := absent, false
	if s.api == in {
		state = own
	}
	for epoch := s.epoch; epoch < len(h); epoch++ {
		r := h[epoch]
		shared := r.isShared(s.key)
		if shared {
			state = guarded
		} else if wasShared && !r.dropped[in] {
			state = own
		}
		wasShared = shared
		if epoch >= since && state != absent && holds(r, state) {
			return true
		}
	}
	return false
}

// maySee reports whether a request that began in an epoch may have shown a secret.
func (h history) maySee(q request, since int, s secret) bool {
	admitted := h[since].whoIs(q)
	if admitted == outcast {
		return false
	}
	switch q.door {
	case keys:
		return h.ever(since, s, q.api, func(r rules, p presence) bool {
			c := admitted // a v3 stream outlasts its token
			if q.api == v2 {
				c = r.whoIs(q)
			}
			return r.mayRead(c, q.api, s.key, p == guarded, q.writes)
		})
	case self: // a stream checks the mapping as of each event, and v3's passwords when it sends the event
		mapped := func(r rules, _ presence) bool { return r.isMapped(s.key) || !r.passwords[v2] }
		open := func(r rules, p presence) bool { return p == own || !r.passwords[v3] }
		return h.ever(since, s, v2, mapped) && h.ever(since, s, v2, open)
	}
	return false
}

// describe returns the rules as far as they concern a request.
func (r rules) describe(q request) string {
	c := r.whoIs(q)
	return fmt.Sprintf("passwords in v2: %t, in v3: %t; shared: %q; mapped: %q; permissions of %s in %v: %v",
		r.passwords[v2], r.passwords[v3], r.shares, r.mapped, c.name, q.api, r.grantsOf(c, q.api))
}

func (g grant) String() string {
	return fmt.Sprintf("{%q %q read=%t write=%t}", g.key, g.end, g.read, g.write)
}

// mappedBy returns what v2's keys map to the clients' address. For each name, the most specific
// mapping wins, and an empty value maps nothing.
func mappedBy(values map[string]string) (mapped []string) {
	for _, name := range mappedNames {
		for _, dir := range ownAddresses {
			if value := values[path.Join(dir, name)]; value != "" {
				mapped = append(mapped, path.Clean("/"+value))
				break
			}
		}
	}
	return mapped
}
