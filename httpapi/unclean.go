package httpapi

import (
	"net/http"
	"net/url"
	"path"
	"strings"

	"pando/httpapi/internal/wire"
)

// isUnclean says whether a path has an empty, "." or ".." element, or nothing at all. One slash at
// the end is clean.
func isUnclean(p string) bool {
	if p == "" {
		return true
	}
	for rest := p; ; {
		i := strings.IndexByte(rest, '/')
		if i < 0 {
			return false
		}
		rest = rest[i+1:]
		switch {
		case strings.HasPrefix(rest, "/"):
			return true
		case !strings.HasPrefix(rest, "."):
		case rest == "." || rest == "..", strings.HasPrefix(rest, "./"), strings.HasPrefix(rest, "../"):
			return true
		}
	}
}

// answerUnclean does not redirect on /v2/raw. Without -L, curl -f would take the redirection for
// the value, or for a successful write.
func (h *handler) answerUnclean(w http.ResponseWriter, r *http.Request) {
	if wire.IsRaw(r.URL.Path) {
		h.keys.Fail(w, r, wire.InvalidField(`the path has an empty, "." or ".." element`))
		return
	}
	redirectToClean(w, r)
}

// redirectToClean answers a request with an unclean path; nothing is executed. Decoding came first,
// so an encoded ".." is resolved here as well and can never climb out of the key space inside the
// store.
func redirectToClean(w http.ResponseWriter, r *http.Request) {
	clean := path.Clean("/" + r.URL.Path)
	if strings.HasSuffix(r.URL.Path, "/") && clean != "/" {
		clean += "/"
	}
	target := url.URL{Path: clean, RawQuery: r.URL.RawQuery}
	status := http.StatusMovedPermanently
	if r.ContentLength != 0 { // after a 301, clients drop the body, and so write an empty value
		status = http.StatusTemporaryRedirect
	}
	http.Redirect(w, r, target.String(), status)
}
