// Package parse reads what a client sends, and turns it into commands for the store.
//
// A [Form] reads the body of a write, in whatever encoding the client has chosen. [Command] combines
// the form with the method, the key and the query. [Txn] does the same for the JSON of a transaction.
// Their errors are those of etcd's keys API. [WholeBody] reads the body on any other route.
//
// Every body has a deadline and a greatest length. A long body takes its memory from a budget, so the
// caller has to release each Form.
//
// The package knows no server, and so neither keys nor rights. Of httpapi, it imports only wire.
package parse
