package httpapi

import "time"

// Observer receives each answered request, for metrics. It does not receive watches, whose time is
// not the server's, nor requests whose connection was cut.
type Observer interface {
	// Route returns the function to call with each answer of a route: with the method as the
	// metrics name it, the status, and the time since the end of the request's head. Route is
	// called once for each route; the function is called from any goroutine.
	Route(name string) func(method string, status int, took time.Duration)
	// Slow is called for each request that took longer than Options.Slow.
	Slow()
	// KeyV2 is called for each request on the keys API, with its key.
	KeyV2(key string)
	// Health is called for each answer of /health.
	Health(ok bool)
	// Probed is called for each check of a kind: livez or readyz.
	Probed(kind, name string, ok bool)
}

// noObserver is the Observer of a server that has none.
type noObserver struct{}

func (noObserver) Route(string) func(string, int, time.Duration) {
	return func(string, int, time.Duration) {}
}

func (noObserver) Slow() {}

func (noObserver) KeyV2(string) {}

func (noObserver) Health(bool) {}

func (noObserver) Probed(string, string, bool) {}
