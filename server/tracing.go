package server

import (
	"cmp"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/history/tracing"
)

// startTracing comes before the APIs are put together. It leaves s.tracer nil unless traces are
// asked for. A member serves without them rather than not at all.
func (s *server) startTracing() {
	t := s.cfg.Tracing
	if !t.On {
		return
	}
	var err error
	s.tracer, err = tracing.New(tracing.Options{
		Address: t.Address, TLS: t.TLS, PerMillion: t.PerMillion,
		Service: t.Service, Instance: cmp.Or(t.Instance, s.cfg.Name), Version: config.Version, Logger: s.log,
	})
	if err != nil {
		s.log.Error("no traces are sent: check --distributed-tracing-address", zap.Error(err))
		return
	}
	s.log.Info("sending traces", zap.String("collector", t.Address), zap.Int("per million", t.PerMillion))
}

// stopTracing comes after the last answer.
func (s *server) stopTracing() {
	if s.tracer != nil {
		s.tracer.Close()
	}
}
