// Package v3 holds tests with greedy and suspended clients of the v3 API, against Pando as a process:
// over gRPC with and without TLS, and in JSON. The server runs under a cap on its memory, and a
// well-behaved client of both APIs beside them must get no error. `make test-hostile` runs them.
package v3
