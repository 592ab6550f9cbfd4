package admincmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"

	"pando/client"
	"pando/internal/cli/account"
	"pando/internal/cli/console"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
)

// AuthEnable turns authentication on in one API.
func AuthEnable(ctx context.Context, s *session.Session, words []string) error {
	return withAccounts(ctx, s, words, session.Target{Key: keyspace.Root, Auth: true}, func(c account.Registry) error {
		if s.V3 { // v3 has no guest
			return acknowledge(s.Console, c.EnableAuth(ctx), authEnabled)
		}
		return enableV2(ctx, s, c.(*client.Client))
	})
}

const authEnabled = "Authentication Enabled"

// enableV2 switches v2's passwords on. Without ETCDCTL_API=2, the user may mean all keys, as with
// etcdctl 3.4 and later. So the command is refused if it would protect none.
func enableV2(ctx context.Context, s *session.Session, c *client.Client) error {
	advice := "To protect the v3 keys, run `user add root` and `auth enable` with --v3"
	if s.Etcdctl {
		advice = "To protect the v3 keys, run `user add root` and `auth enable` with ETCDCTL_API=3"
	}
	meansV2 := os.Getenv("ETCDCTL_API") == "2"
	openV3, usesV2 := s.OpenKeys(ctx, c) // afterwards, a shared directory would make the server refuse this check
	if openV3 && !usesV2 && !meansV2 {
		return errors.New("authentication was not enabled: this command protects only the v2 API, but all keys are in v3. " +
			advice + ". To protect only v2, set ETCDCTL_API=2")
	}
	enable := enableWithoutGuests
	if s.Etcdctl && meansV2 {
		enable = enableWithEtcdsGuest
	}
	if err := acknowledge(s.Console, enable(ctx, s.Console, c), authEnabled); err != nil {
		return err
	}
	if !openV3 || !s.Etcdctl { // under the name pando, the session notes an open API
		return nil
	}
	stillOpen := "this protects only the v2 API. Anybody can still read and write the v3 keys. " + advice + " and --user root"
	if !meansV2 {
		return errors.New(stillOpen)
	}
	fmt.Fprintln(s.Err, "note:", stillOpen)
	return nil
}

// enableWithEtcdsGuest lets the server create a role guest that may do everything. Only a terminal
// gets the note, because scripts expect etcd's output.
func enableWithEtcdsGuest(ctx context.Context, con *console.Console, c account.Registry) error {
	err := c.EnableAuth(ctx)
	if err == nil && con.ErrIsTerminal() {
		fmt.Fprintln(con.Err, "note: clients without a password have the role guest, which may read and write "+
			"all keys unless you have changed it. To keep them out: etcdctl --username root role remove guest")
	}
	return err
}

// enableWithoutGuests switches v2's passwords on, and says what clients without a password may do.
func enableWithoutGuests(ctx context.Context, con *console.Console, c account.Registry) error {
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
func ensureGuest(ctx context.Context, c account.Registry) (client.Grants, error) {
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
	return withAccounts(ctx, s, words, session.Target{Key: keyspace.Root}, func(c account.Registry) error {
		return acknowledge(s.Console, c.DisableAuth(ctx), "Authentication Disabled")
	})
}

// AuthStatus prints whether authentication is on in one API.
func AuthStatus(ctx context.Context, s *session.Session, words []string) error {
	return withAccounts(ctx, s, words, session.Target{Auth: true}, func(c account.Registry) error {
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
