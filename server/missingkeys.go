package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"pando/store"
)

// A member that has etcd 3's data without its database cannot tell by itself whether all members
// have given the v3 keys up, or whether it alone lacks them. The comparison of the members finds
// out, but it may come late or be switched off. So such a member asks the others before it answers
// for an empty key space, and before it sends that to another member.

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
func (s *server) lacksKeys() error {
	v := s.View()
	if v.V3 || !keepsVersion(v.ClusterVersion()) {
		return nil
	}
	survey := &s.keySurvey
	survey.mu.Lock()
	defer survey.mu.Unlock()
	if !survey.settled && time.Since(survey.at) > surveyAge {
		survey.settled, survey.finding = s.askAboutKeys(v.Members())
		survey.at = time.Now()
	}
	return survey.finding
}

// askAboutKeys asks all members that have ever run. Pando 1.0.0 does not say, and counts as
// having no keys.
func (s *server) askAboutKeys(members []store.Member) (settled bool, finding error) {
	ctx, cancel := context.WithTimeout(s.life, s.cfg.Election)
	defer cancel()
	answers := make([]*memberStatus, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		asking.Go(func() { answers[i] = s.statusOf(ctx, m) })
	}
	asking.Wait()
	answered := 0
	settled = true
	for i, answer := range answers {
		if answer == nil {
			settled = false
			continue
		}
		if answer.HasV3 {
			return false, fmt.Errorf("%w, and member %s has them. Remove this member from the cluster, "+
				"add it again, and move its data directory aside", errKeysElsewhere, members[i].Name)
		}
		answered++
		settled = settled && members[i].Pando >= store.LevelChecked
	}
	if answered <= len(members)/2 {
		return false, errKeysUnknown
	}
	return settled, nil
}

// statusOf returns nil for a member that does not answer. One that has never run has nothing.
func (s *server) statusOf(ctx context.Context, m store.Member) *memberStatus {
	status := &memberStatus{}
	if m.ID == s.MemberID() || m.Name == "" {
		return status
	}
	code, answer, err := s.transport.Ask(ctx, m.ID, statusPath, nil)
	if err != nil || code != http.StatusOK || json.Unmarshal(answer, status) != nil {
		return nil
	}
	return status
}

// mayServeEmptyV3 returns nil if this member may answer v3 requests although it has no database.
func (s *server) mayServeEmptyV3(ctx context.Context) error {
	err := s.lacksKeys()
	// The other member may only have been faster with the entry that opens the v3 API.
	if errors.Is(err, errKeysElsewhere) && s.ReadBarrier(ctx) == nil && s.View().V3 {
		return nil
	}
	return err
}

// maySendSnapshot returns an error if this member's state must not replace that of another one.
func (s *server) maySendSnapshot(to uint64) error {
	if err := s.equal.MaySendSnapshot(to); err != nil {
		return err
	}
	if err := s.lacksKeys(); errors.Is(err, errKeysElsewhere) {
		return err
	}
	return nil
}
