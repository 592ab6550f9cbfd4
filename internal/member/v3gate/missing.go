package v3gate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"

	"pando/internal/host/datadir"
	"pando/internal/member/outcome"
	"pando/internal/network/peer"
	"pando/store"
	"pando/store/compat"
)

// CheckReplayed warns of v3 keys that etcd had and that are not served, and keeps the directory one
// that etcd 2.3 can read. It comes before keys are served.
func (g *Gate) CheckReplayed() {
	if file, size := g.leftBehind(); file != "" {
		g.m.Log.Warn("etcd 3's own key space is in this file, which is left alone: keys written through that API are not served",
			zap.String("file", file), zap.Int64("bytes", size))
	}
	skipped := g.m.Machine.Skipped()
	if len(skipped) > 0 {
		g.reportSkipped(skipped)
	}
	if len(skipped) > 0 || g.m.View().ClusterVersion() != "" && g.VersionDue() {
		// etcd 2.3 reads neither what was skipped nor that version. The snapshot that the next
		// entry brings about must have none of it.
		g.SettleVersion()
		g.m.RequestSnapshot()
	}
}

func (g *Gate) reportSkipped(kinds map[string]int) {
	var list []string
	total := 0
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		list = append(list, fmt.Sprintf("%s: %d", kind, kinds[kind]))
		total += kinds[kind]
	}
	g.m.Log.Warn("the log holds requests of etcd 3's own API, which are kept but not served: keys written through that API are not visible here",
		zap.Int("entries", total), zap.String("by kind", strings.Join(list, ", ")))
}

// leftBehind returns etcd 3's database if an earlier release has taken over only the v2 keys, and
// otherwise "". What came later is not in the log any more, or was never written there.
func (g *Gate) leftBehind() (file string, size int64) {
	file = filepath.Join(g.m.Config.DataDir, datadir.Member+datadir.KeptSuffix, datadir.Snap, datadir.Database)
	if info, err := os.Stat(file); err == nil && !g.m.Database().IsOpen() {
		return file, info.Size()
	}
	return "", 0
}

// mayServeEmpty returns nil if this member may answer v3 requests although it has no database.
func (g *Gate) mayServeEmpty(ctx context.Context) error {
	if file, _ := g.leftBehind(); file != "" {
		return notCapable(file + " has keys of etcd 3, which were left behind when this directory was taken over. " +
			"To begin without them, move the file away")
	}
	err := g.lacksKeys()
	// The other member may only have been faster with the entry that opens the v3 API.
	if err == nil || errors.Is(err, errKeysElsewhere) && g.m.ReadBarrier(ctx) == nil && g.m.View().V3 {
		return nil
	}
	return outcome.New(outcome.Unavailable, "etcdserver: "+err.Error())
}

// MaySendSnapshot returns an error if another member has v3 keys that this one lacks.
func (g *Gate) MaySendSnapshot(uint64) error {
	if err := g.lacksKeys(); errors.Is(err, errKeysElsewhere) {
		return err
	}
	return nil
}

// keySurvey is what the other members have said about their v3 keys.
type keySurvey struct {
	mu      sync.Mutex // held while they are asked
	at      time.Time
	settled bool  // all have said that they have none
	finding error // nil: a majority has answered, and none of them has keys
}

// surveyAge is how long a survey is used again.
const surveyAge = time.Second

var (
	errKeysElsewhere = errors.New("this member has no database for the v3 keys that its cluster took over from etcd")
	errKeysUnknown   = errors.New("this member has no database for etcd's v3 keys, and too few members answer " +
		"to tell whether the cluster has given them up")
)

// lacksKeys returns errKeysElsewhere or errKeysUnknown if the v3 key space may be empty here alone.
//
// A member that has etcd 3's data without its database cannot tell by itself whether all members
// have given the v3 keys up. The comparison of the members finds out, but it may come late or be
// switched off. So such a member asks the others.
func (g *Gate) lacksKeys() error {
	v := g.m.View()
	if v.V3 || !compat.Published(v).Version3() {
		return nil
	}
	survey := &g.survey
	survey.mu.Lock()
	defer survey.mu.Unlock()
	if !survey.settled && time.Since(survey.at) > surveyAge {
		survey.settled, survey.finding = g.askAboutKeys(v.Members())
		survey.at = time.Now()
	}
	return survey.finding
}

// keysRoute reads one field of a member's status.
var keysRoute = peer.Route[peer.None, keysAnswer]{Path: peer.StatusPath}

type keysAnswer struct {
	HasV3 bool `json:"hasV3"`
}

// askAboutKeys asks all members that have ever run. Pando 1.0.0 does not say, and counts as having
// no keys.
func (g *Gate) askAboutKeys(members []store.Member) (settled bool, finding error) {
	answers := peer.Each(members, func(m store.Member) *keysAnswer {
		if m.ID == g.m.MemberID() || m.Name == "" {
			return &keysAnswer{}
		}
		if answer, err := keysRoute.Call(g.life, g.peers, m.ID, g.m.Config.Election, peer.None{}); err == nil {
			return &answer
		}
		return nil
	})
	answered, settled := 0, true
	for i, answer := range answers {
		if settled = settled && answer != nil && compat.Reports(members[i]); answer == nil {
			continue
		}
		if answered++; answer.HasV3 {
			return false, fmt.Errorf("%w, and member %s has them. Replace this member with `pando rejoin`", errKeysElsewhere, members[i].Name)
		}
	}
	if answered <= len(members)/2 {
		return false, errKeysUnknown
	}
	return settled, nil
}
