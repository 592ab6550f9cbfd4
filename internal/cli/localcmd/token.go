package localcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/session"
	"pando/internal/cluster/start/enroll"
)

// TokenHelp explains `pando token`.
const TokenHelp = `Run it on any member of a cluster that began with --init, or elsewhere with
--endpoints and a root's certificate. Any number of machines can join with one
token until it expires. Whoever has it can become a member, so keep it like
root's password.`

// Token is `pando token`.
func Token(f *flags.Set) session.Action {
	lasts := ttlOf(24 * time.Hour)
	f.Var(&lasts, "ttl", "`Time` after which the token expires, such as 10m or 7d.")
	create := onCluster(f, func(ctx context.Context, s *session.Session, m enroll.Issuer, _ []string) error {
		t, err := change(ctx, func(ctx context.Context) (enroll.NewToken, error) { return m.NewToken(ctx, lasts.duration()) })
		if err != nil {
			return err
		}
		return s.ShowLine(t, t.Token)
	})
	return func(ctx context.Context, s *session.Session, words []string) error {
		if len(words) > 0 && words[0] != "create" {
			return exit.BadLine(errors.New("usage: pando token, pando token list, or pando token revoke ID"))
		}
		return create(ctx, s, nil)
	}
}

// TokenList is `pando token list`.
func TokenList(f *flags.Set) session.Action { return onCluster(f, listTokens) }

// TokenRevoke is `pando token revoke`.
func TokenRevoke(f *flags.Set) session.Action { return onCluster(f, revokeToken, "ID") }

func listTokens(ctx context.Context, s *session.Session, m enroll.Issuer, _ []string) error {
	all, err := m.Tokens(ctx)
	if err != nil {
		return err
	}
	return s.Format.Print(s.Out, console.JSONList(all), func() error {
		table := tabwriter.NewWriter(s.Out, 0, 0, 2, ' ', 0)
		for _, t := range all {
			fmt.Fprintf(table, "%s\tcreated %s\texpires %s\n", t.ID, t.Created.Format(time.RFC3339), t.Expires.Format(time.RFC3339))
		}
		return table.Flush()
	})
}

// revokeToken sends the ID only, also if it was given the token.
func revokeToken(ctx context.Context, s *session.Session, m enroll.Issuer, words []string) error {
	id := strings.TrimSpace(words[0])
	if strings.Trim(id, "0123456789abcdef") != "" {
		t, err := enroll.ReadToken(id)
		if err != nil {
			return fmt.Errorf("%w. `pando token list` shows the IDs", err)
		}
		id = t.ID()
	}
	_, err := change(ctx, func(ctx context.Context) (any, error) { return nil, m.RevokeToken(ctx, id) })
	if err != nil {
		return err
	}
	return s.ShowLine(console.Object{"id": id}, "revoked token "+id+"; members that joined with it stay")
}
