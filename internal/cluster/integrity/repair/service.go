package repair

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"pando/internal/cluster/integrity/consistency"
	"pando/internal/cluster/integrity/repair/rules"
	"pando/internal/host"
	"pando/internal/member/membership"
	"pando/internal/member/verdict"
	"pando/internal/network/peer"
	"pando/internal/security/traffic"
	"pando/internal/wait"
	"pando/raft"
	"pando/store"
	"pando/store/compat"
)

// Member is the member that a Service runs in. Any goroutine may call its methods.
type Member interface {
	View() *store.View
	Status() raft.Status
	LeadsIn() uint64
	Voters() []uint64
	IsStandby(id uint64) bool
	Answering(ctx context.Context) ([]uint64, error)
	ReadBarrier(ctx context.Context) error
	Do(ctx context.Context, c store.Command) (store.Result, error)
	// RemoveMember and Replace are those of package membership.
	RemoveMember(ctx context.Context, id uint64) error
	Replace(ctx context.Context, r membership.Replacement) error
}

// Options are what a Service works with.
type Options struct {
	Member  Member
	Checker *consistency.Checker
	Journal *Journal
	Mark    fmt.Stringer // of the founding
	Client  peer.Client
	Log     *zap.Logger
	// CheckDestination is that of package enroll, or nil if the cluster has no tokens.
	CheckDestination func(name string, peerURLs []string, secret []byte, from string) ([]string, error)
}

// Service answers applicants. Every member has one, with or without --repair.
type Service struct {
	Options
	turn chan struct{} // full while a request is judged or carried out
	asks atomic.Value  // that of rules.Status
}

// NewService returns a Service in which nothing runs.
func NewService(o Options) *Service { return &Service{Options: o, turn: make(chan struct{}, 1)} }

const (
	// vacancies has a rules.Vacancy in JSON under the ID of each member that is being replaced. No client
	// reaches it, and etcd and earlier releases ignore it.
	vacancies = "/0/vacancies"
	// successors has the new ID under each one whose repair has ended. It grows as the removed IDs do.
	successors = "/0/successors"
)

func vacancyOf(old uint64) string { return vacancies + "/" + raft.FormatID(old) }

// NoteVacancy returns the command that records a replacement. If the old member's disk returns, it
// is repaired in the successor's place. So the successor is added even if the applicant has left.
func NoteVacancy(v rules.Vacancy) store.Command {
	text, _ := json.Marshal(v) // numbers and strings
	return store.Command{Method: store.MethodPut, Path: vacancyOf(v.Old.ID), Val: string(text)}
}

// ServeHTTP serves Path.
func (s *Service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(statusTimeout))
	if r.Method == http.MethodGet {
		peer.Respond(w, s.status(s.Member.View()))
		return
	}
	var asks rules.Request
	err := peer.ReadRequest(r, &asks)
	if err != nil || r.Method != http.MethodPost || asks.New == 0 {
		http.Error(w, "this is no request for a repair", http.StatusBadRequest)
		return
	}
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{})
	from, _, _ := net.SplitHostPort(r.RemoteAddr)
	applicant := &traffic.Client{Identity: traffic.Identity{API: traffic.V2, Address: from}}
	ctx, cancel := context.WithTimeout(traffic.WithClient(r.Context(), applicant), askTimeout)
	defer cancel()
	got, err := s.answer(ctx, asks, from)
	if err != nil {
		got = answer{Ruling: rules.Wait.Because("the leader cannot replace this member now: %v", err)}
	}
	peer.Respond(w, got)
}

func (s *Service) status(v *store.View) rules.Status {
	st, voters := s.Member.Status(), s.Member.Voters()
	own := rules.Status{
		Cluster: st.ClusterID, Mark: s.Mark.String(), Member: st.MemberID,
		Leads: s.Member.LeadsIn() != 0, FoundedOn: s.Journal.Notes().FoundedOn,
		Applied: st.Applied, Quarantined: s.Checker.Refusal() != nil, Successors: successorsIn(v),
	}
	own.Asks, _ = s.asks.Load().(string)
	for _, m := range v.Members() {
		own.Members = append(own.Members, peer.Member{
			ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, Votes: slices.Contains(voters, m.ID), Standby: s.Member.IsStandby(m.ID),
		})
	}
	return own
}

// vacanciesIn leaves out those whose successor has been removed.
func vacanciesIn(v *store.View) (all []rules.Vacancy) {
	if dir, missing := v.Lookup(vacancies); missing == nil {
		for n := range dir.Children() {
			if vacancy := (rules.Vacancy{}); json.Unmarshal([]byte(n.Value()), &vacancy) == nil && !v.Removed(vacancy.New) {
				all = append(all, vacancy)
			}
		}
	}
	return all
}

func successorsIn(v *store.View) map[uint64]uint64 {
	all := map[uint64]uint64{}
	if dir, missing := v.Lookup(successors); missing == nil {
		for n := range dir.Children() {
			old, _ := strconv.ParseUint(n.Name(), 16, 64) // SelfRepair.Finish has written both
			all[old], _ = strconv.ParseUint(n.Value(), 16, 64)
		}
	}
	for _, vacancy := range vacanciesIn(v) {
		all[vacancy.Old.ID] = vacancy.New
	}
	return all
}

// destination returns the new peer URLs that an applicant may have, or how it could get some.
func (s *Service) destination(r rules.Request, from string) (urls []string, advice string) {
	switch {
	case s.CheckDestination == nil:
		return nil, ". If it has moved, `etcdctl member update` tells the cluster"
	case r.Secret == nil:
		return nil, ". If it has moved, start it with --join and a new token"
	}
	urls, err := s.CheckDestination(r.Name, r.Destination, r.Secret, from)
	if err != nil {
		return nil, ", and --join does not let it move: " + err.Error()
	}
	return urls, ". To move, it needs its old --name, and peer URLs of its own that the leader reaches"
}

// answer judges a request, and carries it out.
func (s *Service) answer(ctx context.Context, r rules.Request, from string) (got answer, err error) {
	if !wait.Send(ctx, s.turn, struct{}{}) {
		return got, ctx.Err()
	}
	defer func() { <-s.turn }()
	if err := s.Member.ReadBarrier(ctx); err != nil {
		return got, err
	}
	destination, advice := s.destination(r, from)
	c, err := s.look(ctx, destination)
	if err != nil {
		return got, err
	}
	got.Ruling = rules.Judge(c, r)
	if got.Action == rules.Unreached {
		got.Reason += advice
	}
	if got.Action != rules.Replace {
		return got, nil
	}
	old := got.Vacancy.Old
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), askTimeout) // see NoteVacancy
	defer cancel()
	if _, err := s.Member.Do(ctx, NoteVacancy(got.Vacancy)); err != nil {
		return got, err
	}
	change := membership.Replacement{New: r.New, PeerURLs: old.PeerURLs, Standby: old.Standby}
	if got.Remove != 0 {
		change.Old = []uint64{got.Remove}
	}
	if !r.Voting {
		err = s.Member.Replace(ctx, change)
	} else if got.Remove != 0 { // a quarantined member is only removed: it stops, and asks again
		err = s.Member.RemoveMember(ctx, got.Remove)
	}
	others := slices.DeleteFunc(c.Members, func(m peer.Member) bool { return m.ID == got.Remove || m.ID == r.New })
	got.Place = &peer.Place{Cluster: c.Cluster, Old: old.ID, New: r.New, Others: others}
	return got, err
}

// look gathers what rules.Judge goes by. It calls only URLs that are in the log, and the destination.
func (s *Service) look(ctx context.Context, destination []string) (c rules.Cluster, err error) {
	v := s.Member.View()
	c = rules.Cluster{Status: s.status(v), Removed: v.Removed, Now: host.Now().UTC(), Disputed: s.Checker.Refusal() != nil}
	if !c.Leads {
		return c, errors.New("it does not lead any more")
	}
	for _, m := range v.Members() {
		if m.Started() && !compat.Repairs(m) {
			c.Older = append(c.Older, m.ID)
		}
		// A leader with the only copy of some keys is the right source for the others.
		kind := s.Checker.Verdict().Findings[m.ID].Kind
		c.Disputed = c.Disputed || kind.Undecided() && (kind != verdict.Keeper || m.ID != c.Member)
	}
	c.Destination, c.Vacancies = destination, vacanciesIn(v)
	urls := append(urlsOf(c.Members), destination...)
	for _, vacancy := range c.Vacancies {
		urls = append(urls, vacancy.Old.PeerURLs...)
	}
	c.Answers = survey(ctx, s.Client, urls)
	c.Answering, err = s.Member.Answering(ctx)
	return c, err
}
