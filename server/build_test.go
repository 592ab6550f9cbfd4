package server

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"pando/config"
	"pando/internal/cluster/start/bootstrap"
	"pando/raft"
)

func TestFailureForPeers(t *testing.T) {
	for _, c := range []struct {
		err    error
		repair bool
		want   string
	}{
		{errors.New("the disk has failed. Replace it"), true, "the disk has failed"},
		{fmt.Errorf("a rollback. %w", raft.ErrLogTooShort), false, "a rollback"},
		{raft.ErrLogTooShort, true, ""},
		{raft.ErrRemoved, false, ""},
		{bootstrap.ErrDisksChanged, false, ""},
		{context.Canceled, false, ""},
		{nil, false, ""},
	} {
		p := &parts{process: &process{}, cfg: &config.Config{Repair: c.repair}}
		p.failed, p.fail = context.WithCancelCause(t.Context())
		p.check(c.err)
		if got := p.failureForPeers(); got != c.want {
			t.Errorf("%v, with --repair=%v: got %q, want %q", c.err, c.repair, got, c.want)
		}
	}
}
