package httpapi

import (
	"net/http"
	"strings"

	"pando/auth"
	"pando/store"
)

// forTag returns the claim to the tag of the same directory, which is that of a recursive read.
func (c *claim) forTag() *claim {
	return &claim{who: c.who, want: auth.Want{Key: c.want.Key, Recursive: true}, path: c.path, subtree: true}
}

// tagOf returns the tag of a node that is read, if that is a directory and the client asks for it.
func (h *handler) tagOf(r *http.Request, c *store.Command, a *additions, v *store.View, n *store.Node) (string, error) {
	if a == nil || !a.tag || a.self != nil || !n.Dir() {
		return "", nil
	}
	if now := h.Guard.At(v); now.Any() && !c.Recursive {
		asked := claimOf(credentialsOf(r), r, c, a)
		if err := asked.forTag().check(detachedContext(r), h.Guard, v, now); err != nil {
			return "", err
		}
	}
	return n.Tag(), nil
}

// unchanged sets the ETag of an answer, and reports whether the client has named it. That of a key
// is its modified index. A directory has one only if its tag was asked for.
func unchanged(w http.ResponseWriter, r *http.Request, n *store.Node, tag string) bool {
	known := r.Header["If-None-Match"]
	if known != nil && !n.Dir() {
		tag = decimal(n.Modified())
	}
	if tag == "" {
		return false
	}
	quoted := `"` + tag + `"`
	w.Header()["Etag"] = []string{quoted}
	for _, list := range known {
		for one := range strings.SplitSeq(list, ",") {
			one = strings.TrimPrefix(strings.TrimSpace(one), "W/")
			if one == quoted || one == "*" || one == tag && n.Dir() { // a shell drops the quotes
				return true
			}
		}
	}
	return false
}

// dir appends what makes a node a directory.
func (e *encoder) dir() {
	e.raw(`"dir":true`)
	if e.tag != "" {
		e.raw(`,"tag":"` + e.tag + `"`)
		e.tag = ""
	}
}
