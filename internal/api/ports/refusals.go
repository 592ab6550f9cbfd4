package ports

import (
	"sync"
	"time"

	"go.uber.org/zap"

	"pando/internal/logging"
)

// crowdedFor is how long a port counts as crowded after it has refused a connection.
const crowdedFor = 10 * time.Second

// refusals counts the connections that a port has refused for its limit.
type refusals struct {
	mu           sync.Mutex
	count        uint64
	last, logged time.Time
}

// limit bounds a port's connections, and logs its refusals once a minute.
func (p *Ports) limit(at *port, n int, warning string) {
	r := &at.refused
	finding, advice := logging.SplitAdvice(warning)
	at.limit(n, p.scarceMemory && at == &p.clients, func(held *holders) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.count++
		r.last = time.Now()
		if time.Since(r.logged) >= time.Minute {
			r.logged = r.last
			p.log.Warn(finding, held.largest(), zap.Int("limit", n), zap.Uint64("refused so far", r.count),
				advice, logging.MarkClients)
		}
	})
}

func (r *refusals) read() (count uint64, crowded bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.count, time.Since(r.last) < crowdedFor
}

// RefusedConnections counts, for each port, the connections that were beyond its limit.
func (p *Ports) RefusedConnections() map[string]uint64 {
	counts := map[string]uint64{}
	for name, at := range map[string]*port{"client": &p.clients, "peer": &p.peers, "metrics": &p.metrics} {
		counts[name], _ = at.refused.read()
	}
	return counts
}

// Crowded reports whether the client port has just refused a connection for its limit.
func (p *Ports) Crowded() bool {
	_, crowded := p.clients.refused.read()
	return crowded
}
