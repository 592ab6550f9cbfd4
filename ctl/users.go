package ctl

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/output"
)

// accountAction carries a command out for one user or role.
type accountAction func(ctx context.Context, s *session, c keyspace.Accounts, name string) error

func onUser(do accountAction) action { return named("username", do) }
func onRole(do accountAction) action { return named("role name", do) }

func named(kind string, do accountAction) action {
	return func(ctx context.Context, s *session, words []string) error {
		if len(words) != 1 {
			return usage("Please provide a " + kind)
		}
		return s.on(ctx, target{}, func(space keyspace.Space) error { return do(ctx, s, space.Accounts(), words[0]) })
	}
}

// acknowledge prints a line if a change has succeeded, and returns its error otherwise.
func (s *session) acknowledge(err error, line string) error {
	if err == nil {
		err = s.showLine(output.Object{"message": line}, line)
	}
	return err
}

// list prints names, a line each.
func list(names func(keyspace.Accounts, context.Context) ([]string, error)) action {
	return func(ctx context.Context, s *session, words []string) error {
		if err := noWords(words); err != nil {
			return err
		}
		return s.on(ctx, target{}, func(space keyspace.Space) error {
			all, err := names(space.Accounts(), ctx)
			if err != nil {
				return err
			}
			return s.show(output.List(all), func() {
				for _, name := range all {
					fmt.Fprintln(s.out, s.inLine(name))
				}
			})
		})
	}
}

func userList(*flags) action { return list(keyspace.Accounts.Users) }
func roleList(*flags) action { return list(keyspace.Accounts.Roles) }

func userGet(*flags) action { return onUser(showUser) }

func showUser(ctx context.Context, s *session, c keyspace.Accounts, name string) error {
	u, err := c.User(ctx, name)
	if err != nil {
		return err
	}
	// etcd's client has as many blanks more in front of the roles as there are roles.
	roles := strings.Repeat(" ", len(u.Roles)) + s.inLine(strings.Join(u.Roles, " "))
	return s.show(output.Object{"user": u.Name, "roles": output.List(u.Roles)}, func() {
		fmt.Fprintf(s.out, "User: %s\nRoles: %s\n", u.Name, roles)
	})
}

func userAdd(*flags) action { return onUser(addUser) }

func addUser(ctx context.Context, s *session, c keyspace.Accounts, given string) error {
	name, password, complete := strings.Cut(given, ":")
	if _, err := c.User(ctx, name); err == nil {
		return usage("User " + name + " already exists")
	}
	if !complete {
		var err error
		if password, err = s.ask("New password: "); err != nil {
			return fmt.Errorf("Error reading password: %w", err)
		}
	}
	return s.acknowledge(c.AddUser(ctx, name, password), "User "+name+" created")
}

func userRemove(*flags) action { return onUser(removeUser) }

func removeUser(ctx context.Context, s *session, c keyspace.Accounts, name string) error {
	return s.acknowledge(c.RemoveUser(ctx, name), "User "+name+" removed")
}

func userPasswd(*flags) action { return onUser(changePassword) }

func changePassword(ctx context.Context, s *session, c keyspace.Accounts, name string) error {
	if _, err := c.User(ctx, name); err != nil {
		return err
	}
	password, err := s.ask("New password: ")
	if err != nil {
		return fmt.Errorf("Error reading password: %w", err)
	}
	return s.acknowledge(c.SetPassword(ctx, name, password), "Password updated")
}

func userGrant(f *flags) action  { return changeRoles(f, keyspace.Accounts.GrantUser) }
func userRevoke(f *flags) action { return changeRoles(f, keyspace.Accounts.RevokeUser) }

func changeRoles(f *flags, change func(keyspace.Accounts, context.Context, string, []string) error) action {
	roles := f.String("roles", "", "`Names` of roles, separated by commas.")
	return func(ctx context.Context, s *session, words []string) error {
		names := strings.FieldsFunc(*roles, func(r rune) bool { return r == ',' || r == ' ' })
		if len(names) == 0 {
			return usage("No roles specified; please use `-roles`")
		}
		return named("username", func(ctx context.Context, s *session, c keyspace.Accounts, name string) error {
			if _, err := c.User(ctx, name); err != nil {
				return err
			}
			return s.acknowledge(change(c, ctx, name, names), "User "+name+" updated")
		})(ctx, s, words)
	}
}

func roleGet(*flags) action { return onRole(showRole) }

func showRole(ctx context.Context, s *session, c keyspace.Accounts, name string) error {
	r, err := c.Role(ctx, name)
	if err != nil {
		return err
	}
	read, write := output.List(r.Permissions.KV.Read), output.List(r.Permissions.KV.Write)
	return s.show(output.Object{"role": r.Role, "read": read, "write": write}, func() {
		fmt.Fprintf(s.out, "Role: %s\nKV Read:\n", r.Role)
		for _, pattern := range read {
			fmt.Fprintf(s.out, "\t%s\n", s.inLine(pattern))
		}
		fmt.Fprintln(s.out, "KV Write:")
		for _, pattern := range write {
			fmt.Fprintf(s.out, "\t%s\n", s.inLine(pattern))
		}
	})
}

func roleAdd(*flags) action { return onRole(addRole) }

func addRole(ctx context.Context, s *session, c keyspace.Accounts, name string) error {
	if _, err := c.Role(ctx, name); err == nil {
		return usage("Role " + name + " already exists")
	}
	return s.acknowledge(c.AddRole(ctx, name), "Role "+name+" created")
}

func roleRemove(*flags) action { return onRole(removeRole) }

func removeRole(ctx context.Context, s *session, c keyspace.Accounts, name string) error {
	return s.acknowledge(c.RemoveRole(ctx, name), "Role "+name+" removed")
}

func roleGrant(f *flags) action  { return changeRights(f, keyspace.Accounts.GrantRole) }
func roleRevoke(f *flags) action { return changeRights(f, keyspace.Accounts.RevokeRole) }

func changeRights(f *flags, change func(keyspace.Accounts, context.Context, string, client.Grants) error) action {
	pattern := f.String("path", "", "`Key`, or the beginning of keys followed by *.")
	read := f.Bool("read", false, "To read.")
	write := f.Bool("write", false, "To write.")
	both := f.Bool("readwrite", false, "To read and to write.")
	f.alias("readwrite", "rw")
	return func(ctx context.Context, s *session, words []string) error {
		rights, err := s.rightsOf(*pattern, *read, *write, *both)
		if err != nil {
			return usage(err.Error())
		}
		return named("role name", func(ctx context.Context, s *session, c keyspace.Accounts, name string) error {
			if _, err := c.Role(ctx, name); err != nil {
				return err
			}
			return s.acknowledge(change(c, ctx, name, rights), "Role "+name+" updated")
		})(ctx, s, words)
	}
}

func (s *session) rightsOf(pattern string, read, write, both bool) (client.Grants, error) {
	if pattern == "" {
		return client.Grants{}, errors.New("No path specified; please use `-path`")
	}
	if clean := canonical(pattern); clean != pattern && !s.v3 {
		return client.Grants{}, fmt.Errorf("Not canonical path; please use `-path=%s`", clean)
	}
	if !exactlyOne(read, write, both) {
		return client.Grants{}, errors.New("Please specify exactly one of -read, -write or -readwrite")
	}
	var g client.Grants
	if read || both {
		g.Read = []string{pattern}
	}
	if write || both {
		g.Write = []string{pattern}
	}
	return g, nil
}

// canonical is a key with one slash in front and none too many. One at the end stays.
func canonical(key string) string {
	clean := path.Clean("/" + key)
	if strings.HasSuffix(key, "/") && clean != "/" {
		clean += "/"
	}
	return clean
}

func authEnable(ctx context.Context, s *session, words []string) error {
	enable := func(c keyspace.Accounts, ctx context.Context) error { return s.enableAuth(ctx, c) }
	return s.switchAuth(ctx, words, target{key: keyspace.Root, auth: true}, enable, "Authentication Enabled")
}

// enableAuth switches v2's passwords on, and says what clients without one may still do. The role
// guest is read first, because afterwards that takes a password.
func (s *session) enableAuth(ctx context.Context, c keyspace.Accounts) error {
	open := client.Grants{Read: []string{"/*"}, Write: []string{"/*"}} // of the guest that the server makes
	if s.etcdctl || s.v3 {
		return c.EnableAuth(ctx) // scripts compare etcdctl's output, and v3 has no guest
	}
	if guest, err := c.Role(ctx, "guest"); err == nil {
		open = guest.Permissions.KV
	}
	err := c.EnableAuth(ctx)
	if err == nil && len(open.Read)+len(open.Write) > 0 {
		fmt.Fprintf(s.err, "Clients without a password have the role guest, and may still read %q and write %q.\n"+
			"To keep them out: pando --username root role remove guest\n", open.Read, open.Write)
	}
	return err
}

func authDisable(ctx context.Context, s *session, words []string) error {
	return s.switchAuth(ctx, words, target{key: keyspace.Root}, keyspace.Accounts.DisableAuth,
		"Authentication Disabled")
}

func (s *session) switchAuth(ctx context.Context, words []string, at target,
	change func(keyspace.Accounts, context.Context) error, done string) error {
	if err := noWords(words); err != nil {
		return err
	}
	return s.on(ctx, at, func(space keyspace.Space) error {
		return s.acknowledge(change(space.Accounts(), ctx), done)
	})
}

func authStatus(ctx context.Context, s *session, words []string) error {
	if err := noWords(words); err != nil {
		return err
	}
	return s.on(ctx, target{auth: true}, func(space keyspace.Space) error {
		enabled, err := space.Accounts().AuthEnabled(ctx)
		if err != nil {
			return err
		}
		line := "Authentication Disabled"
		if enabled {
			line = "Authentication Enabled"
		}
		return s.showLine(output.Object{"enabled": enabled}, line)
	})
}
