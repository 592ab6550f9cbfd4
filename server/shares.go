package server

import (
	"context"
	"net/http"

	"google.golang.org/grpc/status"

	"pando/httpapi"
)

// prepareSharing opens the v3 API, which has to be there first.
func (s *server) prepareSharing(ctx context.Context) error {
	if !s.cfg.EnableV3 {
		return &httpapi.Failure{Status: http.StatusServiceUnavailable, Cause: "the v3 API is switched off here, by --enable-v3=false"}
	}
	if err := s.OpenV3(ctx); err != nil {
		return &httpapi.Failure{Status: http.StatusServiceUnavailable, Cause: status.Convert(err).Message()}
	}
	return nil
}
