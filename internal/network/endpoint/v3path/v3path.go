// Package v3path knows the prefixes at which etcd's releases serve the v3 API as JSON.
package v3path

import "strings"

// Prefix is the current prefix of the JSON routes.
const Prefix = "/v3/"

// oldPrefixes are the defaults of clients that were written for etcd 3.3 and 3.2.
var oldPrefixes = [...]string{"/v3beta/", "/v3alpha/"}

// Canonical replaces an old prefix with Prefix. It returns any other path unchanged.
func Canonical(path string) string {
	for _, old := range oldPrefixes {
		if route, found := strings.CutPrefix(path, old); found {
			return Prefix + route
		}
	}
	return path
}
