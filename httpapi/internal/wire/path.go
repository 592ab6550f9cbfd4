package wire

import "strings"

const (
	// KeysRoute serves keys as JSON.
	KeysRoute = "/v2/keys"
	// RawRoute serves values without JSON.
	RawRoute = "/v2/raw"
	// TxnRoute serves transactions.
	TxnRoute = "/v2/txn"
	// KeysPrefix is where the key space lies in the store.
	KeysPrefix = "/1"
)

// IsRaw reports whether a path is RawRoute or below it.
func IsRaw(path string) bool { return path == RawRoute || strings.HasPrefix(path, RawRoute+"/") }

// KeyFromPath returns the key in a clean path, "" for the root. The key begins with a slash and
// does not end with one. ok is false if the path is below neither /v2/keys nor /v2/raw.
func KeyFromPath(p string) (key string, ok bool) {
	key, ok = KeyAsSent(p)
	if !ok || key != "" && key[0] != '/' {
		return "", false
	}
	return strings.TrimSuffix(key, "/"), true
}

// KeyAsSent returns what follows the route in a path, which is what roles match.
func KeyAsSent(p string) (key string, ok bool) {
	key, ok = strings.CutPrefix(p, KeysRoute)
	if !ok {
		return strings.CutPrefix(p, RawRoute)
	}
	return key, true
}

// ClientKey returns the key that clients know for a path in the store, "" for the root.
func ClientKey(storePath string) string { return strings.TrimPrefix(storePath, KeysPrefix) }
