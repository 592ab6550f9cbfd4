package httpapi

import (
	"fmt"
	"sync"
	"time"

	"pando/peerstats"
	"pando/store"
)

// witness writes down what an Observer is told.
type witness struct {
	mu   sync.Mutex
	told []string
	slow int
}

func (o *witness) Route(name string) func(string, int, time.Duration) {
	return func(method string, status int, took time.Duration) {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.told = append(o.told, fmt.Sprint(name, " ", method, " ", status))
	}
}

func (o *witness) KeyV2(string) {}

func (o *witness) Slow() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.slow++
}

// known are statistics that do not change.
type known struct {
	store          *store.Store
	sent, received peerstats.Traffic
	follower       peerstats.Follower
}

func (k *known) Started() time.Time { return testTime }

func (k *known) LeaderSince() time.Time { return testTime }

func (k *known) Appends() (peerstats.Traffic, peerstats.Traffic) {
	return k.sent, k.received
}

func (k *known) Follower(uint64) peerstats.Follower { return k.follower }

func (k *known) Operations() store.Stats { return k.store.Stats() }
