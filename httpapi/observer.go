package httpapi

import (
	"time"

	"pando/httpapi/internal/admin"
	"pando/httpapi/internal/keysapi"
)

// Observer receives each answered request, for metrics. It does not receive watches, whose time is
// not the server's, nor requests whose connection was cut.
type Observer interface {
	keysapi.Observer
	admin.Observer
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
