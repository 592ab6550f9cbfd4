package bootstrap

import (
	"errors"
	"fmt"

	"pando/internal/cluster/integrity/repair"
	"pando/internal/host/datadir"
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
		"continued without this data. To return to that cluster, run `pando rejoin`, which keeps any writes that the "+
		"copy has accepted in %s. To abandon that cluster instead, stop its members, and run `pando recover` "+
		"(docs/reference/cluster.md#a-reverted-machine)", s.Config.DataDir, datadir.Keep)
}
