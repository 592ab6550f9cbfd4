package admincmd

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"pando/client"
	"pando/internal/cli/account"
	"pando/internal/cli/console"
	"pando/internal/cli/session"
	"pando/internal/security/auth"
	"pando/internal/security/policy"
)

// A command that takes access away must not succeed while v3 still grants the same. In a cluster made
// with --init, a name is one account in both APIs, so the command changes v3 too. Elsewhere a namesake
// may be another account, so the command fails, and names what is left to do. With --v3, and under the
// name etcdctl, a command changes only its own API.

// withdrawal is a command that takes access away.
type withdrawal struct {
	// change carries the command out in its own API.
	change func(*policy.Rules) error
	// inV2 reports whether v2 has any of the access.
	inV2 func(*policy.Rules) bool
	// inV3 returns the commands that would take the same access away in v3.
	inV3 func(*policy.Rules) []v3Command
	// removedUser is the user that the command removes, if any.
	removedUser string
	// done is the line for a success.
	done string
}

// v3Command is a command for the v3 API.
type v3Command struct {
	words []string
	run   func(account.Registry) error
}

func (w withdrawal) run(ctx context.Context, s *session.Session, c account.Registry) error {
	rules, err := readRules(ctx, s, c)
	if client.IsFromMember(err) && !client.IsRefusal(err) {
		return err // the member may lack a quorum, so a change would end in doubt
	}
	if err != nil {
		return w.runWithoutRules(ctx, s, c.(*client.Client))
	}
	rest := w.inV3(rules)
	onlyInV3 := rules.SelfManaged && len(rest) > 0 && !w.inV2(rules)
	if !onlyInV3 {
		if err := w.change(rules); err != nil {
			return err
		}
	}
	switch {
	case len(rest) == 0:
	case rules.SelfManaged:
		err = w.changeV3(ctx, s, c, rules, rest)
	case rules.V3.Passwords:
		err = fmt.Errorf("%s in v2, but v3 still grants the same. If it is the same account there, run as v3's root: %s",
			w.done, spellOut(rest))
	}
	return acknowledge(s.Console, err, w.done)
}

// runWithoutRules is run for etcd, and behind a gateway that passes on only etcd's routes. Neither
// shows v3's users to v2's root.
func (w withdrawal) runWithoutRules(ctx context.Context, s *session.Session, c *client.Client) error {
	guardsV3, err := c.V3HasPasswords(ctx)
	mayGuardV3 := guardsV3 || err != nil // a gateway may refuse that route too
	err = w.change(new(policy.Rules))
	if err == nil && mayGuardV3 {
		return fmt.Errorf("%s in v2, but v3 may still grant the same, because /v2/access cannot be read. "+
			"If v3 has the same account, repeat the command with --v3", w.done)
	}
	return acknowledge(s.Console, err, w.done)
}

// changeV3 runs the commands with the caller's login.
func (w withdrawal) changeV3(ctx context.Context, s *session.Session, c account.Registry,
	before *policy.Rules, commands []v3Command) error {
	failure := withV3(s, c, func(v3 account.Registry) error {
		for _, command := range commands {
			if err := command.run(v3); err != nil {
				return err
			}
		}
		return nil
	})
	if failure == nil {
		return nil
	}
	// The server removes a certificate's user from v3 by itself. Callers who have removed their own
	// user can no longer check that.
	if now, err := readRules(ctx, s, c); err == nil {
		commands = w.inV3(now)
	} else if isDismissible(before, w.removedUser) {
		return nil
	}
	if len(commands) == 0 {
		return nil
	}
	return fmt.Errorf("v2 is done, but v3 may still grant the same: %s. Run as v3's root: %s", s.Describe(failure), spellOut(commands))
}

// isDismissible reports whether a deletion of the user in v2 makes the server delete it in v3 too.
func isDismissible(r *policy.Rules, name string) bool {
	if name == auth.RootName {
		return false
	}
	return hasUser(&r.V2, name) && slices.Contains(r.Holders, name)
}

// withV3 calls do with v3's accounts in the cluster of v2's accounts.
func withV3(s *session.Session, v2 account.Registry, do func(account.Registry) error) error {
	space, err := s.V3Space(v2.(*client.Client))
	if err != nil {
		return err
	}
	defer space.Close()
	return do(account.RegistryOf(space))
}

func spellOut(commands []v3Command) string {
	var lines []string
	for _, command := range commands {
		lines = append(lines, console.CommandLine(slices.Concat([]string{"pando", "--v3"}, command.words)))
	}
	return strings.Join(lines, " && ")
}

// readRules returns the users and roles of both APIs. The rules are empty after an error, and if the
// command concerns only its own API.
func readRules(ctx context.Context, s *session.Session, accounts account.Registry) (*policy.Rules, error) {
	rules := new(policy.Rules)
	c, isV2 := accounts.(*client.Client)
	if !isV2 || s.Etcdctl {
		return rules, nil
	}
	return rules, c.Access(ctx, url.Values{"raw": {"true"}}, rules)
}

func hasUser(a *policy.Accounts, name string) bool {
	_, found := a.Users[name]
	return found
}

// UserRemove removes a user.
func UserRemove(ctx context.Context, s *session.Session, c account.Registry, name string) error {
	remove := func(c account.Registry) error { return c.RemoveUser(ctx, name) }
	return withdrawal{
		change: func(*policy.Rules) error { return remove(c) },
		inV2:   func(r *policy.Rules) bool { return hasUser(&r.V2, name) },
		inV3: func(r *policy.Rules) []v3Command {
			if !hasUser(&r.V3, name) {
				return nil
			}
			return []v3Command{{[]string{"user", "remove", name}, remove}}
		},
		removedUser: name,
		done:        "User " + name + " removed",
	}.run(ctx, s, c)
}

func revokeRoles(ctx context.Context, s *session.Session, c account.Registry, name string, roles []string) error {
	// The roles that only v3 has given are no mistake, if the command changes v3 too.
	forV2 := func(r *policy.Rules) []string {
		return slices.DeleteFunc(slices.Clone(roles), func(role string) bool {
			return r.SelfManaged && slices.Contains(r.V3.Users[name], role) && !slices.Contains(r.V2.Users[name], role)
		})
	}
	return withdrawal{
		change: func(r *policy.Rules) error {
			if _, err := c.User(ctx, name); err != nil {
				return err
			}
			return c.RevokeUser(ctx, name, forV2(r))
		},
		inV2: func(r *policy.Rules) bool { return len(forV2(r)) > 0 },
		inV3: func(r *policy.Rules) []v3Command {
			held := common(roles, r.V3.Users[name])
			if len(held) == 0 {
				return nil
			}
			revoke := func(v3 account.Registry) error { return v3.RevokeUser(ctx, name, held) }
			return []v3Command{{[]string{"user", "revoke", name, "--roles", strings.Join(held, ",")}, revoke}}
		},
		done: "User " + name + " updated",
	}.run(ctx, s, c)
}

// common returns the elements of some that are in a list too.
func common[T ~string](some []string, list []T) []string {
	return slices.DeleteFunc(slices.Clone(some), func(element string) bool { return !slices.Contains(list, T(element)) })
}

// RoleRemove removes a role. v2 would give the next role of that name to the same users, so they lose
// the role first.
func RoleRemove(ctx context.Context, s *session.Session, c account.Registry, name string) error {
	remove := func(c account.Registry) error { return c.RemoveRole(ctx, name) }
	return withdrawal{
		change: func(r *policy.Rules) error {
			for user, roles := range r.V2.Users {
				if !r.V2.HasRole(name) || !slices.Contains(roles, name) {
					continue
				}
				if err := c.RevokeUser(ctx, policy.Unspell(user), []string{name}); err != nil {
					return err
				}
			}
			return remove(c)
		},
		inV2: func(r *policy.Rules) bool { return r.V2.HasRole(name) },
		inV3: func(r *policy.Rules) []v3Command {
			if !r.V3.HasRole(name) {
				return nil
			}
			return []v3Command{{[]string{"role", "remove", name}, remove}}
		},
		done: "Role " + name + " removed",
	}.run(ctx, s, c)
}

func revokeRights(ctx context.Context, s *session.Session, c account.Registry, name string, asked rights) error {
	return withdrawal{
		change: func(r *policy.Rules) error {
			role, err := c.Role(ctx, name)
			if err != nil {
				return err
			}
			less := asked.to(asked.pattern)
			if !s.V3 && !s.Etcdctl {
				less.Read = withDirectory(less.Read, role.Permissions.KV.Read, r)
				less.Write = withDirectory(less.Write, role.Permissions.KV.Write, r)
			}
			if below := asked.pattern + "/*"; asked.anyIn(r.V2.Roles[name], below) {
				fmt.Fprintf(s.Err, "note: the role keeps the keys below, until you revoke --path %s\n", console.Quote(below))
			}
			return c.RevokeRole(ctx, name, less)
		},
		inV2: func(r *policy.Rules) bool {
			return asked.anyIn(r.V2.Roles[name], withDirectory([]string{asked.pattern}, nil, r)...)
		},
		inV3: func(r *policy.Rules) (commands []v3Command) {
			for _, inV2 := range withDirectory([]string{asked.pattern}, []string{asked.pattern}, r) {
				// v2's pattern stands for v3's pattern both with and without the first slash.
				for _, pattern := range []string{inV2, strings.TrimPrefix(inV2, "/")} {
					if asked.anyIn(r.V3.Roles[name], pattern) {
						revoke := func(v3 account.Registry) error { return v3.RevokeRole(ctx, name, asked.to(pattern)) }
						commands = append(commands, v3Command{[]string{"role", "revoke", name, "--path", pattern, asked.flag()}, revoke})
					}
				}
			}
			return commands
		},
		done: "Role " + name + " updated",
	}.run(ctx, s, c)
}

// withDirectory adds /P to a revocation of /P/*. `pando cert` and `pando auth import` grant both
// for one path, a listing of /P shows its values, and a TTL on /P would remove them.
// Without --init, a role that lacks the same right to /P/* keeps /P, which another grant has given.
func withDirectory(revoked, held []string, r *policy.Rules) []string {
	all := slices.Clone(revoked)
	for _, pattern := range revoked {
		dir, isDir := strings.CutSuffix(pattern, "/*")
		if !isDir || dir == "" {
			continue
		}
		if r.SelfManaged || slices.Contains(held, pattern) {
			all = append(all, dir)
		}
	}
	return all
}

// UserPasswd asks for a user's new password, and sets it.
func UserPasswd(ctx context.Context, s *session.Session, c account.Registry, name string) error {
	if _, err := c.User(ctx, name); err != nil {
		return err
	}
	password, err := s.AskPassword("New password: ")
	if err != nil {
		return fmt.Errorf("Error reading password: %w", err)
	}
	set := func(c account.Registry) error { return c.SetPassword(ctx, name, password) }
	return withdrawal{
		change: func(*policy.Rules) error { return set(c) },
		inV2:   func(*policy.Rules) bool { return true },
		inV3: func(r *policy.Rules) []v3Command {
			if !hasUser(&r.V3, name) {
				return nil
			}
			if !r.SelfManaged && !oldPasswordOpensV3(ctx, s, c, r, name) {
				return nil
			}
			return []v3Command{{[]string{"user", "passwd", name}, set}}
		},
		done: "Password updated",
	}.run(ctx, s, c)
}

// oldPasswordOpensV3 reports whether callers who change their own password use it in v3 too. It
// cannot know another user's password, so it prints a note then.
func oldPasswordOpensV3(ctx context.Context, s *session.Session, c account.Registry, r *policy.Rules, name string) bool {
	if !r.V3.Passwords {
		return false
	}
	if c.(*client.Client).Config().Username != name {
		fmt.Fprintf(s.Err, "note: v3's user %s keeps its own password, which `pando --v3 user passwd` changes\n", s.OneLine(name))
		return false
	}
	err := withV3(s, c, func(v3 account.Registry) error {
		_, err := v3.User(ctx, name)
		return err
	})
	return !errors.Is(err, rpctypes.ErrAuthFailed)
}
