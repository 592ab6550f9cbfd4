package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"pando/internal/backup"
	"pando/internal/cluster/integrity/repair"
	"pando/internal/cluster/start/enroll"
	"pando/internal/network/peer"
	"pando/internal/wait"
)

// A rejoin waits for rejoinTimeout, because the cluster may be electing a leader, or applying an addition.
const rejoinTimeout, rejoinPause = 5 * time.Second, 250 * time.Millisecond

const ifLost = "Start the missing members. If they are lost, run `pando recover` on a survivor"

// checkRejoin returns nil if the cluster of the order works without this member's data, and expects the member.
// An error leaves the order. The old data must not start unasked, because it may be an old copy whose vote would
// undo writes, or belong to a cluster that has been recovered elsewhere.
func (s *Start) checkRejoin(ctx context.Context, client peer.Client, m enroll.Setup, o *backup.Order) error {
	for end := time.Now().Add(client.Limit(rejoinTimeout)); ; {
		err := s.askCluster(ctx, client, m, o.Join)
		switch {
		case ctx.Err() != nil: // after a stop, silence shows nothing
			return ctx.Err()
		case err == nil:
			return nil
		case time.Now().After(end), peer.StatusOf(err) == http.StatusForbidden:
			return fmt.Errorf("`pando rejoin` is refused: %w. Nothing was moved. If this member's data is sound, "+
				"and the command was meant for another machine, remove %s", err, backup.OrderFile(s.disk, s.Config.DataDir).Path)
		}
		wait.Sleep(ctx, rejoinPause)
	}
}

// askCluster is one attempt of checkRejoin. join is a token or a peer URL.
func (s *Start) askCluster(ctx context.Context, client peer.Client, m enroll.Setup, join string) error {
	old, urls := s.oldIdentity(), []string{join}
	token, err := enroll.ReadToken(join)
	if err == nil {
		urls = token.URLs()
	}
	replies := client.GreetAll(ctx, 2*probeTimeout, urls, peer.Greeting{})
	for _, r := range replies {
		own := r.Member != 0 && old.SameCluster(r.Identity) // etcd names no member, and shows no votes
		if own && r.Lists(old.Member) && !repair.LeadsWithout(ctx, client, r, old.Member) {
			return errors.New("the cluster has no leader without this member. " + ifLost)
		}
	}
	if token != nil {
		return token.CheckAdmission(ctx, m)
	}
	if !slices.ContainsFunc(replies, hasBegun) {
		return fmt.Errorf("no other member serves at %s: start that member, or repeat the command with the peer URL of a running member", join)
	}
	r, cfg := replies[0], s.Config
	add := fmt.Sprintf("`pando member add %s %s`", cfg.Name, strings.Join(cfg.AdvertisePeer, ","))
	i := findByURLs(ctx, storeMembers(r.Members), sorted(cfg.AdvertisePeer))
	if i < 0 {
		return fmt.Errorf("the cluster at %s does not list this member: run %s there, and start this member again", join, add)
	}
	seat := r.Members[i]
	if seat.Started() && !repair.LeadsWithout(ctx, client, r, seat.ID) {
		return fmt.Errorf("the cluster at %s shows no leader without %s. %s. "+
			"If they run etcd, first remove this member, and run %s", join, seat, ifLost, add)
	}
	return nil
}
