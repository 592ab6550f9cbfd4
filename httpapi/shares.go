package httpapi

import (
	"net/http"
	"path"
	"strings"
	"unicode/utf8"

	"go.uber.org/zap"

	"pando/share"
	"pando/store"
)

const sharesRoute = "/v2/shares"

var sharesMethods = []string{http.MethodGet + "," + http.MethodPut + "," + http.MethodDelete}

// shares is the list of directories that belong to the v3 API as well.
type shares struct {
	Shares []string `json:"shares"`
}

// serveShares lists them, and shares a directory or ends that. It is for the role root, as what is about all keys.
func (h *handler) serveShares(w http.ResponseWriter, r *http.Request) {
	dir := path.Clean(strings.TrimPrefix(r.URL.Path, sharesRoute))
	w.Header()["X-Etcd-Cluster-Id"] = h.clusterID
	var command store.Command
	switch {
	case r.Method == http.MethodGet && (dir == "." || dir == "/"):
		h.listShares(w, http.StatusOK)
		return
	case r.Method == http.MethodPut && dir != ".":
		keep := r.URL.Query().Get("keep")
		if keep != "" && keep != share.KeepV2 && keep != share.KeepV3 {
			h.fail(w, r, store.NewError(store.CodeInvalidField, `keep has to be "v2" or "v3", the API whose keys win`, 0))
			return
		}
		if dir == "/" || !utf8.ValidString(dir) {
			h.fail(w, r, store.NewError(store.CodeRootReadOnly, "only directories below / can be shared, with names in UTF-8", 0))
			return
		}
		if err := h.openV3(r.Context()); err != nil {
			h.fail(w, r, err)
			return
		}
		command = share.Begins(dir, keep)
	case r.Method == http.MethodDelete && dir != ".":
		command = share.Ends(dir)
	default:
		notAllowed(w, sharesMethods)
		return
	}
	result, err := h.server.Do(r.Context(), command)
	if err == nil && result.Err != nil {
		err = result.Err
	}
	if err != nil {
		h.fail(w, r, err)
		return
	}
	if r.Method == http.MethodDelete && h.guard.Now().Any() {
		h.log.Warn("a share has ended: each API's copy is now protected by that API's passwords and roles alone",
			zap.String("directory", dir))
	}
	h.listShares(w, http.StatusOK)
}

func (h *handler) listShares(w http.ResponseWriter, status int) {
	writeJSON(w, status, shares{listed(h.server.View().CompleteShares())})
}
