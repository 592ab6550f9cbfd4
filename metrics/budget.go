package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"pando/internal/guard/budget"
)

// ShowBudget adds what clients hold and may hold. It is called once.
func (m *Metrics) ShowBudget(b *budget.Budget) { m.registry.MustRegister(budgetUsage{b}) }

var (
	budgetUsed = prometheus.NewDesc("pando_budget_used",
		"What all clients hold: bytes of memory, streams or watchers.", []string{"resource"}, nil)
	budgetLimit = prometheus.NewDesc("pando_budget_limit",
		"What all clients may hold: bytes of memory, streams or watchers.", []string{"resource"}, nil)
	budgetRefused = prometheus.NewDesc("pando_budget_refused_total",
		"Requests that were refused for lack of memory, streams or watchers.", nil, nil)
	budgetCut = prometheus.NewDesc("pando_budget_disconnected_total",
		"Clients that were disconnected because they held others up.", nil, nil)
)

type budgetUsage struct{ *budget.Budget }

// Describe implements prometheus.Collector.
func (budgetUsage) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{budgetUsed, budgetLimit, budgetRefused, budgetCut} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (b budgetUsage) Collect(to chan<- prometheus.Metric) {
	u := b.Usage()
	for d, a := range map[*prometheus.Desc]budget.Amounts{budgetUsed: u.Used, budgetLimit: u.Limit} {
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(a.Memory), "memory")
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(a.Streams), "streams")
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(a.Watchers), "watchers")
	}
	to <- prometheus.MustNewConstMetric(budgetRefused, prometheus.CounterValue, float64(u.Refused))
	to <- prometheus.MustNewConstMetric(budgetCut, prometheus.CounterValue, float64(u.Cut))
}
