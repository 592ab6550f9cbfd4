// Package clients makes the requests of a history, and records them for its checker.
//
//	c := clients.New(history.New(election), clients.Options{Dir: "/test", Keys: 4, Pace: time.Second})
//	m := c.Add("m0", clients.Address{URL: url, Dial: dial})
//	m.Start(history.Process{Blank: true}) // before each launch; readers ask the process from now on
//	c.Work(clients.Load{Clients: 2, Mix: clients.Mix{Get: 1, Put: 1}, TTLs: true, Timeout: time.Second})
//	c.Watch(clients.Watch{Silence: time.Second})
//	...
//	c.Close()
//	err := c.Check()
//
// The readers ask every process by every route all the time, whatever state it is in. No client
// repeats a request, so each outcome in the history is that of one request.
//
//	clients.go  the members, and the owner of all goroutines
//	session.go  the connections to one member, with or without a login
//	readers.go  the plain reads, and the table of their routes
//	load.go     the clients that write, and read linearizably
//	v2.go       their requests in the v2 API
//	raw.go      their requests and reads by /v2/raw
//	txn.go      their v2 transactions
//	v3.go       their requests in the v3 API
//	watch.go    the watchers
//	locks.go    the rivals for locks, who use package client with its retries
package clients
