// Package law tests one law against a real cluster, for both APIs: a client never sees or changes
// what its rights do not cover.
//
// Root plants secrets, which are unique names and values, all over a small tree of keys. Root also
// keeps changing the rules: which APIs have passwords, what the roles permit, which directories are
// shared, and what /v2/self maps. In between, clients without the role root send random requests. At
// times a member is cut off, or the clients stop reading their streams. The law has two halves:
//
//   - Seeing. A response may contain a secret only if its client had the right to that secret at some
//     moment of the request. The moment must not be earlier than the secret. At a member that lags,
//     the request counts from the last rules which that member has applied.
//   - Changing. A key may change only during a write that is not refused, and whose client may write
//     that key under the present rules. Users, roles, shares and members change only by root.
//
// No verdict depends on a clock. A slow machine only makes requests last longer, and so allows more.
// The law does not say that a permitted request succeeds: test/security/access tests that.
//
// The requests come from the product's own tables, so a new route, parameter, RPC or field is tried
// without a change here. The routes are those of httpapi/routes.go. Their parameters are those of
// docs/openapi.yaml, which the tests of package httpapi keep equal to the parsers' tables. The calls
// of v3 come from the protobuf descriptors.
//
//	law_test.go      the course of a run
//	model_test.go    the security model, written from docs/reference/security.md
//	judge_test.go    the two halves of the law
//	root_test.go     root's access to the cluster
//	change_test.go   how root changes the rules
//	plant_test.go    how root plants secrets
//	observe_test.go  how root reads the state
//	tree_test.go     the keys, and how a request picks among them
//	v2_test.go       random HTTP requests
//	v3_test.go       random calls of v3, over gRPC and the JSON gateway
//	exchange_test.go sending a request, and finding the secrets in its response
//
// PANDO_TEST_SEED selects the changes and the requests, but not how they interleave with open streams.
// PANDO_TEST_LAW_TIME repeats the test with the following seeds for so long:
//
//	PANDO_TEST_LAW_TIME=10m go test -tags long -timeout 20m -v ./test/security/law
package law
