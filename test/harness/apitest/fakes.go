package apitest

import (
	"fmt"
	"sync"
	"time"

	"pando/peerstats"
	"pando/store"
)

// Observer writes down what an Observer is told.
type Observer struct {
	mu           sync.Mutex
	Told         []string
	SlowRequests int
}

func (o *Observer) Route(name string) func(string, int, time.Duration) {
	return func(method string, status int, took time.Duration) {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.Told = append(o.Told, fmt.Sprint(name, " ", method, " ", status))
	}
}

func (o *Observer) KeyV2(string) {}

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

func (k *Statistics) Started() time.Time { return Time }

func (k *Statistics) LeaderSince() time.Time { return Time }

func (k *Statistics) Appends() (peerstats.Traffic, peerstats.Traffic) {
	return k.sent, k.Received
}

func (k *Statistics) Follower(uint64) peerstats.Follower { return k.EachFollower }

func (k *Statistics) Operations() store.Stats { return k.Store.Stats() }
