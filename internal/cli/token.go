package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"pando/internal/cli/console"
	"pando/internal/cluster/start/enroll"
)

const tokenHelp = `Usage: pando token [flags]               print a new token for pando --join
       pando token list                  list the tokens that are valid
       pando token revoke ID|TOKEN|@FILE

Run it on any member of a cluster that began with --init. Any number of machines can join with
one token until it expires. Whoever has it can become a member, so keep it like root's password.

`

var (
	listWords   = []string{"list", "ls"}
	revokeWords = []string{"revoke", "remove", "rm", "delete"}
)

// runToken is `pando token`.
func runToken(p *program, args []string) int {
	c := newOnMember(p, "token", tokenHelp)
	lasts := ttlOf(24 * time.Hour)
	c.Var(&lasts, "ttl", "`Time` after which a new token expires, such as 10m or 7d.")
	return c.run(args, func(words []string) error {
		switch {
		case len(words) == 0, len(words) == 1 && words[0] == "create":
			return c.withMember(func(m *enroll.Local) error { return printToken(p, m, lasts.duration()) })
		case c.Has("ttl"):
			return fmt.Errorf("%w: --ttl is only for a new token", errUsage)
		case len(words) == 1 && slices.Contains(listWords, words[0]):
			return c.withMember(func(m *enroll.Local) error { return listTokens(p, m) })
		case len(words) == 2 && slices.Contains(revokeWords, words[0]) && words[1] != "":
			return c.withMember(func(m *enroll.Local) error { return revokeToken(p, m, words[1]) })
		}
		return fmt.Errorf("%w: pando token, pando token list, or pando token revoke ID", errUsage)
	})
}

func printToken(p *program, m *enroll.Local, ttl time.Duration) error {
	t, err := change(func(ctx context.Context) (enroll.NewToken, error) { return m.NewToken(ctx, ttl) })
	if err == nil {
		err = p.format.Println(p.out, t, t.Token)
	}
	return err
}

func listTokens(p *program, m *enroll.Local) error {
	all, err := m.Tokens(context.Background())
	if err != nil {
		return err
	}
	return p.format.Print(p.out, console.JSONList(all), func() error {
		table := tabwriter.NewWriter(p.out, 0, 0, 2, ' ', 0)
		for _, t := range all {
			fmt.Fprintf(table, "%s\tcreated %s\texpires %s\n", t.ID, t.Created.Format(time.RFC3339), t.Expires.Format(time.RFC3339))
		}
		return table.Flush()
	})
}

// revokeToken sends the ID only, also if it was given the token.
func revokeToken(p *program, m *enroll.Local, which string) error {
	id := strings.TrimSpace(which)
	if strings.Trim(id, "0123456789abcdef") != "" {
		t, err := enroll.ReadToken(id)
		if err != nil {
			return fmt.Errorf("%w. `pando token list` shows the IDs", err)
		}
		id = t.ID()
	}
	_, err := change(func(ctx context.Context) (any, error) { return nil, m.RevokeToken(ctx, id) })
	if err != nil {
		return err
	}
	return p.format.Println(p.out, console.Object{"id": id}, "revoked token "+id+"; members that joined with it stay")
}
