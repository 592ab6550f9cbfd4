package bootstrap

import (
	"errors"
	"fmt"

	"pando/internal/cluster/integrity/repair"
)

// oldCopy is recorded like the cause of a repair, but never leads to a repair: the member cannot know
// whether it has the only copy of newer writes.
const oldCopy repair.Cause = "old copy"

// RecordOldCopy durably records that the cluster has continued without this sole voter's data, so that
// later starts do not serve that data. It returns the error that ends the member.
func (s *Start) RecordOldCopy() error {
	return errors.Join(s.oldCopyError(), s.Journal.RecordCause(oldCopy))
}

func (s *Start) oldCopyError() error {
	return fmt.Errorf("%s is an old copy, from a time when this member was the only voter: its cluster has "+
		"continued without this data. To rejoin, %s. Keep the directory, which has any writes that the copy "+
		"has accepted. To abandon that cluster instead, stop its members, and start this server once with "+
		"--force-new-cluster (docs/reference/cluster.md#a-reverted-machine)", s.Config.DataDir, s.RejoinAdvice())
}

// RejoinAdvice says how a stopped server gives up its own cluster, and returns to a cluster that lists it.
func (s *Start) RejoinAdvice() string {
	if s.Config.SelfManaged() {
		return "move this server's directory aside, and start it with --join TOKEN in place of --init, " +
			"with a new token from another member"
	}
	return "move this server's directory aside, list all members in --initial-cluster, " +
		"and add --initial-cluster-state existing and --repair"
}
