package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"pando/internal/security/budget"
)

// ShowBudget adds what clients hold and may hold. It is called once.
func (m *Metrics) ShowBudget(b *budget.Budget) {
	m.onScrape(func(to samples) {
		u := b.Usage()
		for d, a := range map[*prometheus.Desc]budget.Amounts{budgetUsed: u.Used, budgetLimit: u.Limit} {
			to.gauge(d, float64(a.Memory), "memory")
			to.gauge(d, float64(a.Streams), "streams")
			to.gauge(d, float64(a.Watchers), "watchers")
		}
		to.counter(budgetRefused, uint64(u.Refused))
		to.counter(budgetCut, uint64(u.Cut))
	})
}

// ShowRefusedConnections adds how many connections each port has refused. It is called once.
func (m *Metrics) ShowRefusedConnections(read func() map[string]uint64) {
	m.onScrape(func(to samples) { to.counters(connectionsRefused, read()) })
}

var (
	connectionsRefused = describe("pando_connections_refused_total",
		"Connections that were refused because the port had reached its limit.", "port")
	budgetUsed = describe("pando_budget_used",
		"Memory (in bytes), streams or watchers that all clients together are using.", "resource")
	budgetLimit = describe("pando_budget_limit",
		"Limit on the memory (in bytes), streams or watchers that all clients together may use.", "resource")
	budgetRefused = describe("pando_budget_refused_total",
		"Requests that were refused because clients had reached the limit on memory, streams or watchers.")
	budgetCut = describe("pando_budget_disconnected_total",
		"Clients that were disconnected for being too slow: they stalled while holding memory that others "+
			"needed, read a backup or snapshot too slowly, or delayed a shutdown.")
)
