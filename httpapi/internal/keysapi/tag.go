package keysapi

import (
	"net/http"
	"strconv"
	"strings"

	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/wire"
	"pando/internal/security/auth"
	"pando/store"
	"pando/tree"
)

// forTag returns the claim to the tag of the same directory, which is that of a recursive read.
func (c *claim) forTag() *claim {
	return &claim{who: c.who, want: auth.Want{Key: c.want.Key, Recursive: true}, path: c.path, subtree: true}
}

// tagOf returns the tag of a node that is read, if that is a directory and the client asks for it.
func (q *request) tagOf(v *store.View, n *tree.Node) (string, error) {
	if !q.added.tag || !n.Dir() {
		return "", nil
	}
	if now := q.gate.Guard.At(v); now.Any() && !q.cmd.Recursive {
		asked := q.claim(gate.CredentialsOf(q.r))
		if err := asked.forTag().check(wire.DetachedContext(q.r), q.gate.Guard, v, now); err != nil {
			return "", err
		}
	}
	return n.Tag(), nil
}

// unchanged sets the ETag of an answer, and reports whether the client has named it. That of a key
// is its modified index. A directory has one only if its tag was asked for.
func unchanged(w http.ResponseWriter, r *http.Request, n *tree.Node, tag string) bool {
	known := knownTags(r.Header["If-None-Match"])
	if known != nil && !n.Dir() {
		tag = wire.Decimal(n.Modified())
	}
	if tag == "" {
		return false
	}
	quoted := `"` + tag + `"`
	w.Header()["Etag"] = []string{quoted}
	return known.contains(func(one string) bool {
		return one == quoted || one == "*" || (one == tag && n.Dir()) // a shell drops the quotes
	})
}

// knownTags are the values of If-None-Match or If-Match.
type knownTags []string

// all yields each tag with its quotes. It leaves out empty tags: curl sends "" when it has none.
func (k knownTags) all(yield func(string) bool) {
	for _, list := range k {
		for one := range strings.SplitSeq(list, ",") {
			one = strings.TrimPrefix(strings.TrimSpace(one), "W/")
			if one != "" && one != `""` && !yield(one) {
				return
			}
		}
	}
}

func (k knownTags) contains(matches func(tag string) bool) bool {
	for one := range k.all {
		if matches(one) {
			return true
		}
	}
	return false
}

func (k knownTags) isEmpty() bool { return !k.contains(func(string) bool { return true }) }

func (k knownTags) hasStar() bool { return k.contains(func(tag string) bool { return tag == "*" }) }

// has reports whether a key with this modified index matches.
func (k knownTags) has(index uint64) bool {
	return k.contains(func(tag string) bool { return tag == "*" || indexIn(tag) == index })
}

// newest returns the highest index among the tags, or 0.
func (k knownTags) newest() (index uint64) {
	for one := range k.all {
		index = max(index, indexIn(one))
	}
	return index
}

// indexIn returns the modified index that a key's tag stands for, and 0 for any other text.
func indexIn(tag string) uint64 {
	tag = strings.Trim(tag, `"`) // a shell drops the quotes
	index, err := strconv.ParseUint(tag, 10, 64)
	if err != nil || tag[0] == '0' {
		return 0
	}
	return index
}

// dir appends what makes a node a directory.
func (e *encoder) dir() {
	e.raw(`"dir":true`)
	if e.tag != "" {
		e.raw(`,"tag":"` + e.tag + `"`)
		e.tag = ""
	}
}
