package session

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"pando/client"
	"pando/internal/cli/keyspace"
)

// hintPatience is how long a command that is done waits for the other API.
const hintPatience = 500 * time.Millisecond

// HintAtOtherAPI says on standard error if the other API has keys at the target. It asks with the caller's own
// rights, and is silent about every failure. The caller runs the returned function with the
// command's outcome.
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
	// A login costs the server a tenth of a second, and a line in its log if the user is only v2's.
	// So commands about single keys try without one, and log in only if they have found nothing.
	first := cfg
	if !at.Whole {
		first.Username, first.Password = "", ""
	}
	wait := s.startHintAtV3(ctx, first, cfg, at.Key)
	if at.First {
		_ = wait()
	}
	return func(err *error) {
		needsLogin := errors.Is(wait(), rpctypes.ErrUserEmpty) && first.Username != cfg.Username
		if !client.IsCode(*err, client.CodeKeyNotFound) {
			return
		}
		if needsLogin {
			first = cfg
			_ = s.startHintAtV3(ctx, cfg, cfg, at.Key)()
		}
		if at.typed != "" && at.typed[0] != '/' {
			_ = s.startHintAtV3(ctx, first, cfg, at.typed)()
		}
	}
}

// startHintAtV3 looks for v3 keys while the command runs. wait ends that, and returns its failure.
func (s *Session) startHintAtV3(ctx context.Context, v3, v2 client.Config, key string) (wait func() error) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	var err error
	go func() {
		defer close(done)
		var found bool
		if found, err = hasOwnV3Keys(ctx, v3, v2, path.Clean(key)); found {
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
func hasOwnV3Keys(ctx context.Context, v3, v2 client.Config, dir string) (bool, error) {
	space, err := keyspace.NewV3(v3, func(string) {})
	if err != nil {
		return false, err
	}
	defer space.Close()
	key, err := space.FirstKey(ctx, dir, nil)
	if key == "" {
		return false, err
	}
	c, err := client.New(v2)
	if err != nil {
		return false, err
	}
	shares, err := c.Shares(ctx)
	if refused, ok := errors.AsType[*client.Error](err); ok && refused.Status != http.StatusNotFound {
		_, err := c.Get(ctx, key, client.GetOptions{NamesOnly: true}) // only root may list shares; a shared key is in both APIs
		return client.IsCode(err, client.CodeKeyNotFound), nil
	}
	if len(shares) > 0 {
		key, _ = space.FirstKey(ctx, dir, shares)
	}
	return key != "" && ctx.Err() == nil, nil
}

func (s *Session) hintAtV2(ctx context.Context, cfg client.Config, key string) {
	ctx, cancel := context.WithTimeout(ctx, hintPatience)
	defer cancel()
	c, err := client.New(cfg)
	if err != nil {
		return
	}
	r, err := c.Get(ctx, key, client.GetOptions{NamesOnly: true})
	if err == nil && (!r.Node.Dir || len(r.Node.Nodes) > 0) {
		fmt.Fprintf(s.Err, "note: the v2 API has keys at %s; this command works on them without --v3\n",
			s.FormatKey(Slashed(key)))
	}
}

// hintAtOpenAPI says after a success if the other API is served without authentication.
func (s *Session) hintAtOpenAPI(ctx context.Context, cfg client.Config, failed *error) {
	cfg.Username, cfg.Password, cfg.Trace = "", "", nil
	c, err := client.New(cfg)
	if *failed != nil || err != nil {
		return
	}
	other, name, flag := s.V2Space(c), "v2", ""
	if !s.V3 {
		space, err := keyspace.NewV3(cfg, func(string) {})
		if err != nil {
			return
		}
		defer space.Close()
		other, name, flag = space, "v3", " --v3"
	}
	ctx, cancel := context.WithTimeout(ctx, defaultTimeout)
	defer cancel()
	if enabled, err := other.Accounts().AuthEnabled(ctx); err == nil && !enabled {
		fmt.Fprintf(s.Err, "note: authentication is off in the %s API, which has its own keys and users. "+
			"See `pando auth enable%s` and docs/security.md\n", name, flag)
	}
}
