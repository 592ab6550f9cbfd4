package session

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"path"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"pando/client"
	"pando/internal/cli/account"
	"pando/internal/cli/keyspace"
	"pando/internal/network/endpoint"
)

// hintPatience is how long a command that is done waits for the other API.
const hintPatience = 500 * time.Millisecond

// HintAtOtherAPI says on standard error if the other API has keys at the target. It is silent about
// every failure, and gives up a hint whose refusal the server would warn of. The caller runs the
// returned function with the command's outcome.
func (s *Session) HintAtOtherAPI(ctx context.Context, c *client.Client, at Target) (finish func(*error)) {
	if s.Etcdctl || at.Key == "" || at.Both {
		return func(*error) {}
	}
	cfg := c.Config()
	cfg.Trace = nil
	if s.V3 {
		return func(err *error) {
			if s.foundNothing || client.IsCode(*err, client.CodeKeyNotFound) {
				s.hintAtV2(ctx, cfg, at.Key)
			}
		}
	}
	asker := withoutLogin(cfg)
	wait := s.startHintAtV3(ctx, asker, at.Key)
	if at.First {
		_ = wait()
	}
	return func(err *error) {
		refusal := wait()
		notFound := client.IsCode(*err, client.CodeKeyNotFound)
		if !notFound && !at.Whole { // a login costs the server a tenth of a second
			return
		}
		briefly, cancel := context.WithTimeout(ctx, hintPatience)
		defer cancel()
		if loginHelps(briefly, cfg, refusal, *err == nil || notFound) {
			asker = cfg
			_ = s.startHintAtV3(ctx, asker, at.Key)()
		}
		if notFound && at.typed != "" && at.typed[0] != '/' {
			_ = s.startHintAtV3(ctx, asker, at.typed)()
		}
	}
}

// loginHelps reports whether the caller's password should be tried after v3 has refused a request
// without it. accepted says that v2 has taken the password, so no wrong password is sent there twice.
func loginHelps(ctx context.Context, cfg client.Config, refusal error, accepted bool) bool {
	switch {
	case errors.Is(refusal, rpctypes.ErrUserEmpty):
		return isV2Open(ctx, cfg) // so a password can only be meant for v3
	case errors.Is(refusal, rpctypes.ErrPermissionDenied): // v2's passwords may protect a share
		return accepted && isV2Root(ctx, cfg) && isV3Open(ctx, cfg)
	}
	return false
}

// withoutLogin returns a configuration that sends no password, not even one from a URL.
func withoutLogin(cfg client.Config) client.Config {
	cfg.Username, cfg.Password, cfg.Endpoints = "", "", slices.Clone(cfg.Endpoints)
	for i, endpoint := range cfg.Endpoints {
		if u, err := url.Parse(endpoint); err == nil {
			u.User = nil
			cfg.Endpoints[i] = u.String()
		}
	}
	return cfg
}

// RootClient returns a client with which a hint may use a route that is for root. It returns nil unless
// the caller is known to be v2's root, or both APIs are known to be served without authentication.
func (s *Session) RootClient(ctx context.Context, c *client.Client) *client.Client {
	cfg := c.Config()
	if s.V3 { // the password may be valid only in v3
		cfg = withoutLogin(cfg)
	}
	if isV2Root(ctx, cfg) {
		root, _ := client.New(cfg) // isV2Root has used the same configuration
		return root
	}
	_, err := hasOwnV3Keys(ctx, withoutLogin(cfg), keyspace.Root)
	if !client.IsRefusal(err) && isV2Open(ctx, c.Config()) {
		return c
	}
	return nil
}

// isV2Root reports whether the v2 API is known to take the caller for a user with the role root.
func isV2Root(ctx context.Context, cfg client.Config) bool {
	c, err := client.New(cfg)
	if err != nil {
		return false
	}
	self, err := c.Self(ctx)
	return err == nil && slices.Contains(self.Roles, "root")
}

// isV2Open reports whether the v2 API is known to be served without authentication.
func isV2Open(ctx context.Context, cfg client.Config) bool {
	c, err := client.New(cfg)
	if err != nil {
		return false
	}
	enabled, err := c.AuthEnabled(ctx)
	return err == nil && !enabled
}

// isV3Open is isV2Open for the v3 API. It sends no password.
func isV3Open(ctx context.Context, cfg client.Config) bool {
	space, err := keyspace.NewV3(withoutLogin(cfg), func(string) {})
	if err != nil {
		return false
	}
	defer space.Close()
	enabled, err := account.RegistryOf(space).AuthEnabled(ctx)
	return err == nil && !enabled
}

// startHintAtV3 looks for v3 keys while the command runs. wait ends that, and returns its failure.
func (s *Session) startHintAtV3(ctx context.Context, cfg client.Config, key string) (wait func() error) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	var err error
	go func() {
		defer close(done)
		var found bool
		if found, err = hasOwnV3Keys(ctx, cfg, path.Clean(key)); found {
			fmt.Fprintf(s.Err, "note: the v3 API has keys at %s; this command works on them only with --v3\n", key)
		}
	}()
	return func() error {
		defer cancel()
		defer time.AfterFunc(hintPatience, cancel).Stop()
		<-done
		return err
	}
}

// hasOwnV3Keys reports whether the v3 API has keys in a directory that it does not share with v2.
func hasOwnV3Keys(ctx context.Context, cfg client.Config, dir string) (bool, error) {
	space, err := keyspace.NewV3(cfg, func(string) {})
	if err != nil {
		return false, err
	}
	defer space.Close()
	c, err := client.New(cfg)
	if err != nil {
		return false, err
	}
	var skipped []string
	for {
		key, err := space.FirstKey(ctx, dir, skipped)
		if key == "" {
			return false, err
		}
		if key == keyspace.Root || key != endpoint.KeyName(key) { // v2 can have no such key
			return true, nil
		}
		share := shareOf(ctx, c, key)
		if share == "" {
			return ctx.Err() == nil, nil
		}
		skipped = append(skipped, share)
	}
}

// shareOf returns the shared directory that has a key, or "". Only root may list the shares, but
// anybody may ask whether a directory is shared.
func shareOf(ctx context.Context, c *client.Client, key string) (share string) {
	for dir := key; dir != share; dir = path.Dir(dir) { // the root is its own parent
		// A directory above a share counts as shared too, but an arbitrary name in that directory does not.
		now, _ := c.Moment(ctx, client.At{}, path.Join(dir, "any name")) // etcd lacks the route, and has no shares
		if !now.Shared {
			break
		}
		share = dir
	}
	return share
}

func (s *Session) hintAtV2(ctx context.Context, cfg client.Config, key string) {
	ctx, cancel := context.WithTimeout(ctx, hintPatience)
	defer cancel()
	if !isV2Open(ctx, cfg) {
		cfg = withoutLogin(cfg) // the password may be valid only in v3
		if !isV2Root(ctx, cfg) {
			return
		}
	}
	c, err := client.New(cfg)
	if err != nil {
		return
	}
	r, err := c.Get(ctx, key, client.GetOptions{NamesOnly: true})
	if err == nil && (!r.Node.Dir || len(r.Node.Nodes) > 0) {
		fmt.Fprintf(s.Err, "note: the v2 API has keys at %s; this command works on them without --v3\n",
			s.FormatKey(endpoint.CleanKey(key)))
	}
}

// hintAtOpenAPI says after a success if the other API is served without authentication.
func (s *Session) hintAtOpenAPI(ctx context.Context, cfg client.Config, failed *error) {
	cfg = withoutLogin(cfg)
	cfg.Trace = nil
	isOpen, name, flag := isV3Open, "v3", " --v3"
	if s.V3 {
		isOpen, name, flag = isV2Open, "v2", ""
	}
	ctx, cancel := context.WithTimeout(ctx, defaultTimeout)
	defer cancel()
	if *failed == nil && isOpen(ctx, cfg) {
		fmt.Fprintf(s.Err, "note: authentication is off in the %s API, which has its own keys and users. "+
			"See `pando auth enable%s` and docs/security.md\n", name, flag)
	}
}
