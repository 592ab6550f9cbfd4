// Package wire is the vocabulary that all parts of httpapi share: the paths of keys, facts about a
// request, errors, the formats of small responses, CORS and spans.
//
// It knows no server, and imports no other part of httpapi. Code that only one part needs belongs in
// that part.
package wire
