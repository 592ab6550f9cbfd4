// Package law tests one law against a real cluster, for both APIs: a client never sees or changes
// what its rights do not cover.
//
// Root plants secrets, which are unique names and values, all over a small tree of keys. Root also
// keeps changing the rules: which APIs have passwords, what the roles permit, which directories are
// shared, what /v2/self maps, and which passwords, tokens and certificates hold. In between, clients
// without the role root send random requests. At times a member is cut off, or the clients stop
// reading their streams.
//
// Each seed runs on a cluster with an operator's CA, and on a cluster made with --init. A request may
// use TLS, HTTP/2, gRPC or a WebSocket, and may seem to come from a proxy or a web page. It shows any
// mix of certificates and logins, which may be forged, revoked or out of date. The model first decides
// whom the request counts as. The law then has two halves:
//
//   - Seeing. A response may contain a secret only if its client had the right to that secret at some
//     moment of the request. The moment must not be earlier than the secret. At a member that lags,
//     the request counts from the last rules which that member has applied.
//   - Changing. A key may change only during a write that is not refused, and whose client may write
//     that key under the present rules. Users, roles, shares and members change only by root.
//
// No verdict depends on a clock. A slow machine only makes requests last longer, and so allows more.
// A revoked certificate keeps its rights until its streams have ended, and those streams have to end.
// The law does not say that a permitted request succeeds: test/security/access tests that.
//
// The requests come from the product's own tables, so a new route, parameter, RPC or field is tried
// without a change here. The routes are those of httpapi/routes.go. Their parameters are those of
// docs/openapi.yaml, which the tests of package httpapi keep equal to the parsers' tables. The calls
// of v3 come from the protobuf descriptors.
//
// Three more laws use the same clusters. In TestLawOfTheView, a client that sees or changes a key has a row
// in `pando auth who`, also for the directories above that key, and each row's request succeeds. In
// TestLawOfTheFile, importing an export with --prune changes nothing. In TestLawOfEdits, importing an export
// with --prune ends the rights of the lines that were deleted from it, or fails and changes nothing.
//
//	law_test.go        the course of a run
//	setup_test.go      the two clusters, and their CAs
//	model_test.go      the security model, written from docs/reference/security.md
//	identity_test.go   the part of the model that says whom a request counts as
//	judge_test.go      the two halves of the law
//	root_test.go       root's access to the cluster
//	change_test.go     how root changes the rules
//	plant_test.go      how root plants secrets
//	observe_test.go    how root reads the state
//	tree_test.go       the keys, and how a request picks among them
//	sender_test.go     random certificates, logins and headers
//	v2_test.go         random HTTP requests
//	v3_test.go         random calls of v3, over gRPC and the JSON gateway
//	simple_test.go     plain reads and writes, which test the sender
//	connection_test.go the clients' connections to a member
//	exchange_test.go   sending a request, and finding the secrets in its response
//	view_test.go       the law of the view
//	file_test.go       the law of the file
//	edits_test.go      the law of edits
//
// PANDO_TEST_SEED selects the changes and the requests, but not how they interleave with open streams.
// PANDO_TEST_LAW_TIME repeats each test with the following seeds for so long:
//
//	PANDO_TEST_LAW_TIME=10m go test -tags long -timeout 40m -v ./test/security/law
package law
