// Package client speaks etcd's v2 API: to Pando, and to etcd 2.x and 3.0 to 3.5. It has what programs
// around that API had to write for themselves: several endpoints, writes that are never carried out
// twice, and a way to follow keys that survives restarts, elections and a history that has moved on.
//
// A Client is safe for use by many goroutines and holds nothing that has to be closed.
//
// # Endpoints
//
// A request goes to the endpoint that answered last. Another one is tried if that cannot be reached, or
// if a member says that it has not carried the request out. A read is also tried elsewhere after any other
// failure of the connection, a gateway or the server. A write whose outcome is unknown is not: it fails with
// ErrUnknownOutcome, and the caller decides. That includes a gateway's own 404, 408, 429 or 5xx. The next
// request then goes to another endpoint.
// Where no endpoint gave an answer, the error is an *UnavailableError.
//
// Sync adds the other members as endpoints. Each is asked which cluster it is in before it gets a request.
//
// A write follows a redirect with its method, conditions and body, and only to the same route.
//
// # Keys
//
// A key is cleaned like a path, so app//k and /app/./k both name /app/k. A final slash is sent,
// because a role with the pattern /app/* may list /app/, but not /app.
//
// # Errors
//
// What the server refuses is an *Error with its code, such as 100 for a key that does not exist;
// IsCode asks for one. Errors about members, users and roles have no code, only a status.
// IsRefusal says whether a retry would be in vain.
//
// # Transactions
//
// Txn changes several keys at once, and reads the tag of a directory. Only Pando has it.
//
// # Locks
//
// Lock waits for a lock, and Elect for a leadership. Both give a fencing token, and a context that
// ends before the key can expire. With the default TTL, a holder outlasts a hung minority of the
// members, and an outage of four seconds.
//
// # Watching
//
// Watch returns single events as the server sends them, and fails with code 401 when the history does not
// reach back far enough any more. Follow does not fail: it reads the keys again, tells what has changed
// meanwhile, and goes on.
//
// Wait returns the value of one key as soon as it exists, or has changed. Only Pando has it.
package client
