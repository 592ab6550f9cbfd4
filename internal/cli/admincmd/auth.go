package admincmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
)

// AuthEnable turns authentication on in one API.
func AuthEnable(ctx context.Context, s *session.Session, words []string) error {
	if s.Etcdctl && len(words) == 0 {
		return enableAsEtcdctl(ctx, s)
	}
	return withAccounts(ctx, s, words, session.Target{Key: keyspace.Root, Auth: true}, func(c keyspace.Accounts) error {
		if s.V3 { // v3 has no guest
			return acknowledge(s.Console, c.EnableAuth(ctx), authEnabled)
		}
		return acknowledge(s.Console, enableWithoutGuests(ctx, s.Console, c), authEnabled)
	})
}

const authEnabled = "Authentication Enabled"

// enableAsEtcdctl switches v2's passwords on, with etcd's role guest. Without ETCDCTL_API, the command
// means v3 in etcdctl 3.4 and later, so it must not succeed while the v3 keys stay open.
func enableAsEtcdctl(ctx context.Context, s *session.Session) error {
	const advice = "To protect the v3 keys, run `user add root` and `auth enable` with ETCDCTL_API=3"
	c, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	openV3, usesV2 := s.OpenKeys(ctx, c) // afterwards, a shared directory would make the server refuse this check
	mayMeanV3 := openV3 && os.Getenv("ETCDCTL_API") == ""
	if mayMeanV3 && !usesV2 {
		return errors.New("authentication was not enabled: this command protects only the v2 API, but all keys are in v3. " +
			advice + ". To protect only v2, set ETCDCTL_API=2")
	}
	if err := acknowledge(s.Console, c.EnableAuth(ctx), authEnabled); err != nil || !openV3 {
		return err
	}
	const stillOpen = "this protects only the v2 API. Anybody can still read and write the v3 keys. " + advice + " and --user root"
	if mayMeanV3 {
		return errors.New(stillOpen)
	}
	fmt.Fprintln(s.Err, "note:", stillOpen)
	return nil
}

// enableWithoutGuests switches v2's passwords on, and says what clients without a password may do.
func enableWithoutGuests(ctx context.Context, con *console.Console, c keyspace.Accounts) error {
	enabled, err := c.AuthEnabled(ctx)
	if err != nil {
		return err
	}
	if enabled {
		return c.EnableAuth(ctx) // the server says why it refuses
	}
	open, err := ensureGuest(ctx, c)
	if err != nil {
		return err
	}
	if err := c.EnableAuth(ctx); err != nil {
		return err
	}
	if len(open.Read)+len(open.Write) == 0 {
		fmt.Fprintln(con.Err, "Clients without a password are now shut out of the v2 keys.\n"+
			"To let them read: pando --username root role grant guest --path '/*' --read")
		return nil
	}
	fmt.Fprintf(con.Err, "Clients without a password have the role guest, and may still read %q and write %q.\n"+
		"To keep them out: pando --username root role remove guest\n", open.Read, open.Write)
	return nil
}

// ensureGuest returns the permissions of the role guest. It creates a missing role without any
// permission, because the server would create that role with all permissions.
func ensureGuest(ctx context.Context, c keyspace.Accounts) (client.Grants, error) {
	guest, err := c.Role(ctx, "guest")
	if !isNotFound(err) {
		return guest.Permissions.KV, err
	}
	_, err = c.User(ctx, "root")
	if isNotFound(err) { // a command that is bound to fail leaves no role behind
		return client.Grants{}, errors.New("auth: No root user available, please create one")
	}
	if err != nil {
		return client.Grants{}, err
	}
	return client.Grants{}, c.AddRole(ctx, "guest")
}

func isNotFound(err error) bool {
	refusal, ok := errors.AsType[*client.Error](err)
	return ok && refusal.Status == http.StatusNotFound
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
			line = authEnabled
		}
		return s.ShowLine(console.Object{"enabled": enabled}, line)
	})
}
