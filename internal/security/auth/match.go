package auth

import (
	"path"
	"slices"
	"strings"
)

// Want is what a request asks of a key.
type Want struct {
	// Key is the decoded path below /v2/keys as it was sent: "" for the root, with a slash at the end if there was one.
	Key string
	// Write is set for everything but GET and HEAD.
	Write bool
	// Recursive is set if the request asks for the whole subtree, whatever its method.
	Recursive bool
	// NoGuest is set if the role guest does not count for the key.
	NoGuest bool
}

// split returns the two parts of a recursive request: the key itself, and all that is below it.
func (w Want) split() (itself, below Want) {
	itself, below = w, w
	itself.Recursive = false
	below.Key = strings.TrimSuffix(w.Key, "/") + "/"
	return itself, below
}

// allows reports whether the role allows what is asked for.
func (r *Role) allows(w Want) bool {
	if r == rootRole {
		return true
	}
	patterns := r.Permissions.KV.Read
	if w.Write {
		patterns = r.Permissions.KV.Write
	}
	return slices.ContainsFunc(patterns, func(p string) bool { return matches(p, w) })
}

// allowsGuest is allows for the role guest. The reference ignores Recursive for a guest, so its clients
// name a directory without the final slash. Here the role has to cover what is below that name, too.
func (r *Role) allowsGuest(w Want) bool {
	if !w.Recursive {
		return r.allows(w)
	}
	itself, below := w.split()
	return r.allows(itself) && r.allows(below)
}

// matches reports whether a pattern covers a key: docs/dev/spec/cluster.md, section 9.2. A star at the end stands
// for any rest, elsewhere for itself. Only such a pattern covers a subtree. An empty pattern covers nothing:
// the reference crashes there.
func matches(pattern string, w Want) bool {
	if prefix, open := strings.CutSuffix(pattern, "*"); open {
		return strings.HasPrefix(w.Key, prefix)
	}
	return pattern != "" && pattern == w.Key && !w.Recursive
}

// reaches reports whether a pattern of guest covers a directory or a key in it. The pattern of a
// directory above does: it shows that directory's keys, or lets a guest give that directory a TTL.
func reaches(pattern, dir string) bool {
	prefix, open := strings.CutSuffix(pattern, "*")
	exact := strings.TrimSuffix(path.Clean("/"+prefix), "/") + "/"
	return pattern != "" && (open && strings.HasPrefix(dir, prefix) ||
		strings.HasPrefix(exact, dir+"/") || strings.HasPrefix(dir, exact))
}
