package httpapi

import "strings"

const (
	// keysRoute serves keys as JSON.
	keysRoute = "/v2/keys"
	// rawRoute serves values without JSON.
	rawRoute = "/v2/raw"
	// txnRoute serves transactions.
	txnRoute = "/v2/txn"
	// keysPrefix is where the key space lies in the store.
	keysPrefix = "/1"
)

// isRaw reports whether a path is rawRoute or below it.
func isRaw(path string) bool { return path == rawRoute || strings.HasPrefix(path, rawRoute+"/") }

// keyFromPath returns the key in a clean path, "" for the root. The key begins with a slash and
// does not end with one. ok is false if the path is below neither /v2/keys nor /v2/raw.
func keyFromPath(p string) (key string, ok bool) {
	key, ok = keyAsSent(p)
	if !ok || key != "" && key[0] != '/' {
		return "", false
	}
	return strings.TrimSuffix(key, "/"), true
}

// keyAsSent returns what follows the route in a path, which is what roles match.
func keyAsSent(p string) (key string, ok bool) {
	key, ok = strings.CutPrefix(p, keysRoute)
	if !ok {
		return strings.CutPrefix(p, rawRoute)
	}
	return key, true
}

// clientKey returns the key that clients know for a path in the store, "" for the root.
func clientKey(storePath string) string { return strings.TrimPrefix(storePath, keysPrefix) }
