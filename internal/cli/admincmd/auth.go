package admincmd

import (
	"context"
	"fmt"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/output"
	"pando/internal/cli/session"
)

// AuthEnable turns authentication on in one API.
func AuthEnable(ctx context.Context, s *session.Session, words []string) error {
	return withAccounts(ctx, s, words, session.Target{Key: keyspace.Root, Auth: true}, func(c keyspace.Accounts) error {
		return acknowledge(s.Console, enableAuth(ctx, s.Console, c), "Authentication Enabled")
	})
}

// enableAuth switches v2's passwords on, and says what clients without one may still do. The role
// guest is read first, because afterwards that takes a password.
func enableAuth(ctx context.Context, con *console.Console, c keyspace.Accounts) error {
	open := client.Grants{Read: []string{"/*"}, Write: []string{"/*"}} // of the guest that the server makes
	if con.Etcdctl || con.V3 {
		return c.EnableAuth(ctx) // scripts compare etcdctl's output, and v3 has no guest
	}
	if guest, err := c.Role(ctx, "guest"); err == nil {
		open = guest.Permissions.KV
	}
	err := c.EnableAuth(ctx)
	if err == nil && len(open.Read)+len(open.Write) > 0 {
		fmt.Fprintf(con.Err, "Clients without a password have the role guest, and may still read %q and write %q.\n"+
			"To keep them out: pando --username root role remove guest\n", open.Read, open.Write)
	}
	return err
}

// AuthDisable turns authentication off in one API.
func AuthDisable(ctx context.Context, s *session.Session, words []string) error {
	return withAccounts(ctx, s, words, session.Target{Key: keyspace.Root}, func(c keyspace.Accounts) error {
		return acknowledge(s.Console, c.DisableAuth(ctx), "Authentication Disabled")
	})
}

// AuthStatus prints whether authentication is on in one API.
func AuthStatus(ctx context.Context, s *session.Session, words []string) error {
	return withAccounts(ctx, s, words, session.Target{Auth: true}, func(c keyspace.Accounts) error {
		enabled, err := c.AuthEnabled(ctx)
		if err != nil {
			return err
		}
		line := "Authentication Disabled"
		if enabled {
			line = "Authentication Enabled"
		}
		return s.ShowLine(output.Object{"enabled": enabled}, line)
	})
}
