package v3

import (
	"context"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/grpc/metadata"
)

var zeroTimeout = regexp.MustCompile(`^0+[HMSmun]$`)

// dropZeroTimeout lets a timeout of zero mean no timeout, as in etcd. The gateway's library would end
// the call at once.
func dropZeroTimeout(h http.Header) {
	if zeroTimeout.MatchString(h.Get("Grpc-Timeout")) {
		h.Del("Grpc-Timeout")
	}
}

// keepUnprintable passes on the malformed headers that identify a caller, so that gRPC refuses the
// call. The gateway's library would drop such a header, with the address that a proxy has added to it.
func keepUnprintable(_ context.Context, r *http.Request) metadata.MD {
	for _, name := range []string{"Authorization", "X-Forwarded-For", "X-Forwarded-Host"} {
		if values := r.Header[name]; slices.ContainsFunc(values, isUnprintable) {
			return metadata.MD{strings.ToLower(name): values}
		}
	}
	return nil
}

// isUnprintable reports whether gRPC fails a call that has this value in its metadata.
func isUnprintable(value string) bool {
	return strings.ContainsFunc(value, func(c rune) bool { return c < ' ' || c > '~' })
}
