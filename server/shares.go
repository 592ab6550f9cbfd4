package server

import (
	"context"
	"net/http"

	"google.golang.org/grpc/status"

	"pando/httpapi"
	"pando/internal/machine"
)

// prepareSharing opens the v3 API, which has to be there first.
func (s *server) prepareSharing(ctx context.Context) error {
	if !s.cfg.EnableV3 {
		return &httpapi.Failure{Status: http.StatusServiceUnavailable, Cause: "the v3 API is switched off here, by --enable-v3=false"}
	}
	if err := (v3Adapter{s}).OpenV3(ctx); err != nil {
		return &httpapi.Failure{Status: http.StatusServiceUnavailable, Cause: status.Convert(err).Message()}
	}
	// The next start of any member would end the share while one still counts as an etcd.
	if why, starting := machine.NotCapable(s.View().Members()); why != "" && !starting {
		return &httpapi.Failure{Status: http.StatusServiceUnavailable, Cause: "etcdserver: not capable: " + why}
	}
	return nil
}
