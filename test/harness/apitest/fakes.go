package apitest

import (
	"fmt"
	"sync"
	"time"

	"pando/internal/monitoring/peerstats"
	"pando/store"
)

// Observer writes down what it is told.
type Observer struct {
	mu           sync.Mutex
	Told         []string
	SlowRequests int
}

// Route implements httpapi.Observer.
func (o *Observer) Route(name string) func(string, int, time.Duration) {
	return func(method string, status int, took time.Duration) {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.Told = append(o.Told, fmt.Sprint(name, " ", method, " ", status))
	}
}

// KeyV2 implements httpapi.Observer.
func (o *Observer) KeyV2(string) {}

// Health implements httpapi.Observer.
func (o *Observer) Health(bool) {}

// Probed implements httpapi.Observer.
func (o *Observer) Probed(string, string, bool) {}

// Slow implements httpapi.Observer.
func (o *Observer) Slow() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.SlowRequests++
}

// Statistics are statistics that do not change.
type Statistics struct {
	Store          *store.Store
	sent, Received peerstats.Traffic
	EachFollower   peerstats.Follower
}

// Started implements admin.Statistics.
func (k *Statistics) Started() time.Time { return Time }

// LeaderSince implements admin.Statistics.
func (k *Statistics) LeaderSince() time.Time { return Time }

// Appends implements admin.Statistics.
func (k *Statistics) Appends() (peerstats.Traffic, peerstats.Traffic) {
	return k.sent, k.Received
}

// Follower implements admin.Statistics.
func (k *Statistics) Follower(uint64) peerstats.Follower { return k.EachFollower }

// Operations implements admin.Statistics.
func (k *Statistics) Operations() store.Stats { return k.Store.Stats() }
