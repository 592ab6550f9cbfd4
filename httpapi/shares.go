package httpapi

import (
	"context"
	"net/http"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"pando/internal/cluster/compat"
	"pando/internal/guard/access"
	"pando/share"
	"pando/store"
)

const sharesRoute = "/v2/shares"

var sharesMethods = []string{http.MethodGet + "," + http.MethodPut + "," + http.MethodDelete}

// shares is the list of directories that belong to the v3 API as well.
type shares struct {
	Shares []string `json:"shares"`
}

// serveShares lists the shared directories, and shares one or ends that.
func (h *handler) serveShares(w http.ResponseWriter, r *http.Request) {
	dir, keep := path.Clean(strings.TrimPrefix(r.URL.Path, sharesRoute)), r.URL.Query().Get("keep")
	w.Header()["X-Etcd-Cluster-Id"] = h.clusterID
	var err error
	switch {
	case r.Method == http.MethodGet && (dir == "." || dir == "/"):
	case r.Method != http.MethodPut && r.Method != http.MethodDelete || dir == ".":
		notAllowed(w, sharesMethods)
		return
	case keep != "" && keep != share.KeepV2 && keep != share.KeepV3:
		err = store.NewError(store.CodeInvalidField, `keep has to be "v2" or "v3", the API whose keys win`, 0)
	case r.Method == http.MethodPut:
		err = h.beginShare(r.Context(), dir, keep)
	default:
		err = h.endShare(r.Context(), dir, keep)
	}
	if err != nil {
		h.fail(w, r, err)
		return
	}
	writeJSON(w, http.StatusOK, shares{listed(h.server.View().CompleteShares())})
}

func (h *handler) beginShare(ctx context.Context, dir, keep string) error {
	if dir == "/" || !utf8.ValidString(dir) {
		return store.NewError(store.CodeRootReadOnly, "only directories below / can be shared, with names in UTF-8", 0)
	}
	if err := h.OpenV3(ctx); err != nil {
		return err
	}
	return h.changeShares(ctx, share.Begins(dir, keep))
}

// endShare ends a share unless that would leave an open copy of protected keys.
func (h *handler) endShare(ctx context.Context, dir, keep string) error {
	if err := h.server.ReadBarrier(ctx); err != nil { // a refusal must not come from an old state
		return err
	}
	check := func() error { return h.mayEndShare(h.server.View(), dir, keep) }
	if err := check(); err != nil {
		return err
	}
	command := share.Ends(dir)
	if keep != "" {
		command = share.EndsKeeping(dir, keep)
	}
	return h.changeShares(access.Require(ctx, check), command)
}

func (h *handler) mayEndShare(v *store.View, dir, keep string) error {
	if !slices.Contains(v.RecordedShares(), dir) {
		return store.NewError(store.CodeKeyNotFound, dir+" is not shared", v.Index)
	}
	if keep != "" && !compat.Published(v).FullShares() {
		return &Failure{Status: http.StatusServiceUnavailable, Cause: "etcdserver: not capable: keep needs every member to have started with 1.1 or later"}
	}
	for side, api := range map[string]access.API{share.KeepV2: access.V2, share.KeepV3: access.V3} {
		if why := h.Guard.Exposes(v, dir, api); why != "" && (keep == "" || keep == side) {
			return store.NewError(store.CodeUnauthorized, why, v.Index)
		}
	}
	return nil
}

func (h *handler) changeShares(ctx context.Context, c store.Command) error {
	result, err := h.server.Do(ctx, c)
	if err == nil && result.Err != nil {
		return result.Err
	}
	return err
}
