package history

import (
	"errors"
	"fmt"
	"strings"
)

// Guarantee is the number of a guarantee.
type Guarantee int

// The guarantees have the numbers of docs/reference/guarantees.md.
const (
	Durable Guarantee = iota + 1
	AtMostOnce
	Linearizable
	RealState
	CaughtUp
	CurrentRights
	GaplessWatch
	WholeTTL
	Identity
	OneHolder
)

// A rule looks for violations of one guarantee, and reports each.
type rule func(e *evidence, report reporter)

// A reporter takes the description of a violation, as fmt.Printf does.
type reporter func(format string, args ...any)

var guarantees = [...]struct {
	name  string
	rules []rule
}{
	Durable:       {"an acknowledged write survives", []rule{noWriteIsMissing, noIndexIsReused}},
	AtMostOnce:    {"a request is applied at most once", []rule{valuesAreWrittenOnce, deletionsWereSent}},
	Linearizable:  {"a linearizable read sees all earlier writes", []rule{answersAreFresh, keysAreRegisters, keysShareAnOrder}},
	RealState:     {"a plain read shows a real state that never goes back", []rule{statesAreReal, statesAreWhole, statesAdvance}},
	CaughtUp:      {"a member catches up before it answers", []rule{startsCatchUp}},
	CurrentRights: {"a starting member applies no weaker rights", []rule{strangersAreRefused}},
	GaplessWatch:  {"a watch is in order and without gaps", []rule{eventsAreInOrder, noEventIsMissing}},
	WholeTTL:      {"a key lives for its TTL, by the clocks' time", []rule{keysLive, keysExpire, expirationsAgree}},
	Identity:      {"a cluster's term and index never begin anew", []rule{idIsOwn, countersAdvance}},
	OneHolder:     {"a lock has one holder, who keeps it while a quorum serves", []rule{holdersTakeTurns, holdersKeepLocks}},
}

func (g Guarantee) String() string {
	return fmt.Sprintf("guarantee %d (%s)", int(g), guarantees[g].name)
}

// Violation says how a history breaks one guarantee.
type Violation struct {
	Guarantee Guarantee
	Findings  []string // in the order in which they were found
}

func (v *Violation) Error() string {
	const most = 4
	shown := v.Findings[:min(most, len(v.Findings))]
	text := fmt.Sprintf("%v is broken:\n- %s", v.Guarantee, strings.Join(shown, "\n- "))
	if more := len(v.Findings) - len(shown); more > 0 {
		text += fmt.Sprintf("\n- and %d more", more)
	}
	return text
}

// Check returns a Violation for each guarantee that the history breaks, joined in one error. No
// operation may be under way, because the checker would not know who has written its value.
func (h *History) Check() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	byAPI := []*evidence{h.evidence(V2), h.evidence(V3)}
	var broken []error
	for g := Durable; g <= OneHolder; g++ {
		v := &Violation{Guarantee: g}
		report := func(format string, args ...any) {
			v.Findings = append(v.Findings, fmt.Sprintf(format, args...))
		}
		for _, check := range guarantees[g].rules {
			for _, e := range byAPI {
				check(e, report)
			}
		}
		if v.Findings != nil {
			broken = append(broken, v)
		}
	}
	return errors.Join(broken...)
}
