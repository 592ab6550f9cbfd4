package httpapi

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"go.uber.org/zap"

	"pando/internal/history/traffic"
	"pando/store"
)

// checkBodyOfDelete warns of conditions in the body. etcd reads none, so the key is deleted
// although a condition in there may not hold. Programs may rely on that answer. etcd has no
// prevTag, so that is refused.
func (h *handler) checkBodyOfDelete(r *http.Request, c *store.Command) error {
	if r.Method != http.MethodDelete || r.ContentLength == 0 {
		return nil
	}
	ignored := ignoredConditions(r)
	if len(ignored) == 0 {
		return nil
	}
	if slices.Contains(ignored, paramNames[paramPrevTag]) {
		return invalidField(causePrevTag)
	}
	h.ignored.Do(func() {
		who := credentialsOf(r)
		fields := []zap.Field{zap.String("remote", r.RemoteAddr)}
		for _, f := range [][2]string{
			{"forwarded for", traffic.LastForwarded(r.Header["X-Forwarded-For"])},
			{"user", cmp.Or(who.User, who.Certified)}, {"agent", r.UserAgent()}, {"key", clientKey(c.Path)},
		} {
			if f[1] != "" {
				fields = append(fields, zap.String(f[0], fmt.Sprintf("%.200s", f[1])))
			}
		}
		h.Logger.Warn("a condition in the body of a DELETE was ignored, as by etcd: the client has to send "+
			strings.Join(ignored, " and ")+" in the URL", fields...)
	})
	return nil
}

// ignoredConditions returns the conditions that the start of a body names and the query lacks. The
// body may be a form of either kind, or JSON.
func ignoredConditions(r *http.Request) (names []string) {
	start, _ := io.ReadAll(io.LimitReader(r.Body, chunkSize)) // a body that breaks off changes nothing
	for _, p := range []param{paramPrevValue, paramPrevIndex, paramPrevTag} {
		if name := paramNames[p]; bytes.Contains(start, []byte(name)) && !r.URL.Query().Has(name) {
			names = append(names, name)
		}
	}
	return names
}
