package membership

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"pando/store"
)

// Cluster is the member list. View shows a change when UpdateMember has returned.
type Cluster interface {
	View() *store.View
	UpdateMember(ctx context.Context, id uint64, peerURLs []string) error
}

// unknownDomain ends the host of a member whose address another one has taken. The list allows no
// URL twice and no member without one, so two members could not swap addresses otherwise.
const unknownDomain = ".address-unknown.invalid"

// IsUnknownURL reports whether a peer URL only stands in for an address that is not known.
func IsUnknownURL(peerURL string) bool { return strings.Contains(peerURL, unknownDomain) }

// MoveURLs gives a member new peer URLs. It takes those at which it has answered from other members.
// Such a member finds that its own URLs are wrong, and moves in turn.
func MoveURLs(ctx context.Context, c Cluster, id uint64, to, answeredAt []string) error {
	taken := func(url string) bool { return slices.Contains(to, url) && slices.Contains(answeredAt, url) }
	for _, other := range c.View().Members() {
		if other.ID == id || !slices.ContainsFunc(other.PeerURLs, taken) {
			continue
		}
		left := slices.DeleteFunc(slices.Clone(other.PeerURLs), taken)
		if len(left) == 0 { // no member listens on that port, so none takes the name for its own
			left = []string{fmt.Sprintf("https://%x%s:1", other.ID, unknownDomain)}
		}
		if err := c.UpdateMember(ctx, other.ID, left); err != nil {
			return err
		}
	}
	return c.UpdateMember(ctx, id, to)
}
