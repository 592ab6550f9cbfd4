package v3

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"pando/internal/api/grpcserver"
	"pando/internal/wait"
)

// healthServer is gRPC's own health check. It says what /health says.
type healthServer struct {
	*core
	rpc *grpcserver.Server
	grpc_health_v1.UnimplementedHealthServer
}

// healthPause is the time between two looks of a health check that goes on.
const healthPause = time.Second

func (h *healthServer) now() *grpc_health_v1.HealthCheckResponse {
	state := grpc_health_v1.HealthCheckResponse_NOT_SERVING
	if h.member.Healthy() {
		state = grpc_health_v1.HealthCheckResponse_SERVING
	}
	return &grpc_health_v1.HealthCheckResponse{Status: state}
}

// known reports whether the server has such a service; "" is the server itself.
func (h *healthServer) known(service string) bool {
	_, ok := h.rpc.GetServiceInfo()[service]
	return ok || service == ""
}

// Check implements grpc_health_v1.HealthServer.
func (h *healthServer) Check(_ context.Context, r *grpc_health_v1.HealthCheckRequest) (*grpc_health_v1.HealthCheckResponse, error) {
	if !h.known(r.Service) {
		return nil, status.Error(codes.NotFound, "unknown service")
	}
	return h.now(), nil
}

// Watch implements grpc_health_v1.HealthServer.
func (h *healthServer) Watch(r *grpc_health_v1.HealthCheckRequest, stream grpc.ServerStreamingServer[grpc_health_v1.HealthCheckResponse]) error {
	if !h.known(r.Service) {
		return stream.Send(&grpc_health_v1.HealthCheckResponse{Status: grpc_health_v1.HealthCheckResponse_SERVICE_UNKNOWN})
	}
	last := grpc_health_v1.HealthCheckResponse_UNKNOWN
	for {
		if now := h.now(); now.Status != last {
			if err := stream.Send(now); err != nil {
				return err
			}
			last = now.Status
		}
		if !wait.Sleep(stream.Context(), healthPause) {
			return status.FromContextError(stream.Context().Err()).Err()
		}
	}
}
