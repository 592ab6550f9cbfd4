// Package admin serves the routes by which operators manage and watch a cluster.
//
// Each subject has a small type, such as [Members] or [Health], whose fields are all that it may touch.
// httpapi/routes.go fills in the fields, and registers the type's handlers or mounts its sub-router.
// The client's rights have been checked when a handler is called. A handler that returns an error has
// sent nothing, and [gate.Gate.OrMessage] turns the error into the response.
//
// Of httpapi, the package imports gate, parse and wire, but not the keys API.
package admin
