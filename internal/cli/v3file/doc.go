// Package v3file writes and reads the files that hold keys of the v3 API. Whatever it writes comes
// back byte for byte, also keys that are binary, have no leading slash, or are the prefix of others.
//
//	json  {"action":"get","api":"v3","revision":7,"node":{"key":"/app","dir":true,"nodes":[...]}}
//	flat  [{"key":"/app/db","value":"1"}, ...]
//	yaml  names within names, after the line: # pando export --v3 of "/app"
//
// Nodes have whole keys and no nodes of their own. What is not UTF-8 stands in key64 or value64.
// The package also reads what `etcdctl get -w json` prints. Its YAML writer serves the v2 API too.
//
// All formats are written as a stream. JSON with sorted keys is read as one, too.
package v3file
