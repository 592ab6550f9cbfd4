package v3

import (
	"context"
	"errors"

	"google.golang.org/grpc"

	"pando/internal/security/access"
	"pando/internal/security/budget"
)

// enter waits for the place that the cost of a method needs.
func (a *authorizer) enter(ctx context.Context, method string) (leave func(), err error) {
	leave, err = a.options.Guard.Enter(ctx, access.CostOf(method), func() budget.QueueClient {
		client, users := budget.QueueClient{Address: from(ctx)}, a.db.Auth()
		if who, err := a.callers.caller(ctx, users); err == nil && who.Username != "" {
			client.User, client.Root = who.Username, isRoot(users, who) == nil
		} else if a.options.Guard.Now().Need(access.V3, access.Server) == access.RootV2 {
			client.Root = a.options.Guard.AllowTokenOfRootV2(ctx, TokenOf(ctx)) == nil
		}
		return client
	})
	if errors.Is(err, budget.ErrBusy) {
		err = busy(ctx)
	}
	if err != nil {
		return nil, asStatus(err)
	}
	return leave, nil
}

// placedStream takes its place when its request has come. A client that sends none holds no place.
type placedStream struct {
	grpc.ServerStream
	enter func() (leave func(), err error)
	leave func() // nil without a place
}

// RecvMsg implements grpc.ServerStream.
func (s *placedStream) RecvMsg(m any) (err error) {
	if err = s.ServerStream.RecvMsg(m); err == nil && s.leave == nil {
		s.leave, err = s.enter()
	}
	return err
}

func (s *placedStream) close() {
	if s.leave != nil {
		s.leave()
	}
}
