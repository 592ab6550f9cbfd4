// Package gate decides whether a request is served, and what it may hold meanwhile. The rules are
// those of packages access and budget, which the v3 API shares. This package applies them to HTTP:
//
//   - It reads a client's credentials, and checks the client's rights to a route.
//   - It lets a costly request wait for its turn.
//   - It ends the response of a slow reader that keeps too much in memory.
//   - It sends clients away from a member that cannot serve.
//   - It counts requests, and logs and records refusals.
//
// The router puts [Gate.Served] and [Gate.Admit] in front of every route. Only package keysapi knows
// which keys a request touches, so that package checks the rights to keys, with [Gate.Authorize].
//
// A Gate reads the member's state, and never changes it. Of httpapi, the package imports only wire.
package gate
