package endpoint

import "strings"

// This file knows the prefixes at which etcd's releases serve the v3 API as JSON.

// V3Prefix is the current prefix of the JSON routes.
const V3Prefix = "/v3/"

// oldV3Prefixes are the defaults of clients that were written for etcd 3.3 and 3.2.
var oldV3Prefixes = [...]string{"/v3beta/", "/v3alpha/"}

// CanonicalV3Path replaces an old prefix with V3Prefix. It returns any other path unchanged.
func CanonicalV3Path(path string) string {
	for _, old := range oldV3Prefixes {
		if route, found := strings.CutPrefix(path, old); found {
			return V3Prefix + route
		}
	}
	return path
}
