package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"pando/internal/guard/budget"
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

var (
	budgetUsed = describe("pando_budget_used",
		"What all clients hold: bytes of memory, streams or watchers.", "resource")
	budgetLimit = describe("pando_budget_limit",
		"What all clients may hold: bytes of memory, streams or watchers.", "resource")
	budgetRefused = describe("pando_budget_refused_total",
		"Requests that were refused for lack of memory, streams or watchers.")
	budgetCut = describe("pando_budget_disconnected_total",
		"Clients that were disconnected because they held others up.")
)
