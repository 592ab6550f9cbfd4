package migrate

import (
	"cmp"
	"context"
	"time"

	"pando/client"
	"pando/internal/cli/v3conn"
	"pando/internal/wait"
)

// Verdict says whether the next step of a move will work. It says so only if Obstacles is empty.
type Verdict struct {
	Obstacles []Obstacle `json:"obstacles"`
	Unchecked []string   `json:"notChecked"`
}

// NewVerdict returns an empty Verdict, whose lists are not null in JSON.
func NewVerdict() Verdict { return Verdict{[]Obstacle{}, []string{}} }

// Obstacle is something that the operator has to remove before the next step.
type Obstacle struct {
	Member  string `json:"member"` // "" for the settings or the data of a member whose name is not known
	Problem string `json:"problem"`
	Remedy  string `json:"remedy"`
}

func (o Obstacle) String() string {
	if o.Member == "" {
		return "this member " + o.Problem + ". " + o.Remedy
	}
	return "member " + o.Member + " " + o.Problem + ". " + o.Remedy
}

// Add adds an obstacle. The problem continues a sentence that begins with the member.
func (v *Verdict) Add(member, problem, remedy string) {
	v.Obstacles = append(v.Obstacles, Obstacle{member, problem, remedy})
}

// Condition is how a member has responded. The zero value is that of a healthy member.
type Condition struct {
	Silent    bool
	Unreached error  // why the client port of a member that may be running could not be asked
	Unhealthy string // why /health fails
	OnlyGRPC  bool   // the member responds, but its URL has no /health
}

// AddMember adds the obstacle for a member on which the quorum cannot count.
func (v *Verdict) AddMember(name string, c Condition) {
	switch {
	case c.Silent:
		v.Add(name, "does not answer", "Start it first, because stopping another member could cost the quorum, "+
			"and no move is complete without it. If it is gone for good, remove it")
	case c.Unreached != nil:
		v.Add(name, "could not be asked: "+c.Unreached.Error(),
			"If it is starting, wait. Otherwise give --endpoints a URL for each member, through a tunnel if need be")
	case c.Unhealthy != "":
		v.Add(name, "is not healthy: "+c.Unhealthy, "Wait until it has caught up. "+
			"If it stays unhealthy, read its log, and see `etcdctl alarm list`")
	case c.OnlyGRPC:
		v.Unchecked = append(v.Unchecked, "the health of "+name+": its URL serves only gRPC. "+
			"Ask /health at its --listen-client-http-urls")
	}
}

// Examine asks a member's /health, which fails if the member is behind, has no quorum, or has an
// alarm. It asks again after a failure, because etcd allows its check only one second.
func Examine(ctx context.Context, member *client.Client) Condition {
	health, err := member.Health(ctx)
	if !health.Healthy && wait.Sleep(ctx, 500*time.Millisecond) {
		health, err = member.Health(ctx)
	}
	switch {
	case err != nil && v3conn.ServesOnlyGRPC(ctx, member.Config(), member.Endpoints()[0]):
		return Condition{OnlyGRPC: true}
	case err != nil:
		return Condition{Unhealthy: "/health does not respond"}
	case !health.Healthy:
		return Condition{Unhealthy: cmp.Or(health.Reason, "/health says false")}
	}
	return Condition{}
}
