package client

import (
	"context"
	"net/http"
	"time"
)

const migrationPath = "/v2/migration"

// Migration says how far a running cluster has moved from etcd 3 to Pando, as one Pando sees it.
type Migration struct {
	// BesideEtcd is true until the move is finished: etcd members may take part.
	BesideEtcd     bool              `json:"besideEtcd"`
	ClusterVersion string            `json:"clusterVersion"`
	Members        []MigrationMember `json:"members"`
	// HasV2Keys is true if there are v2 keys, even if they are hidden or this Pando does not serve them.
	HasV2Keys bool `json:"hasV2Keys"`
	// Hashes say when this Pando last had the same v3 keys as the etcds, and which of them differ now.
	Hashes struct {
		AgreedAt  time.Time `json:"agreedAt,omitzero"`
		Revision  int64     `json:"revision,omitempty"`
		Differing []string  `json:"differing,omitempty"`
	} `json:"hashes"`
}

// MigrationMember says what a member runs.
type MigrationMember struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Program string `json:"program"` // "pando", "etcd", or "" if it does not answer
	Version string `json:"version,omitempty"`
	Learner bool   `json:"learner,omitempty"`
	Leader  bool   `json:"leader,omitempty"`
	Refused string `json:"refused,omitempty"` // why it is kept out
}

// Migration asks for the state of the move. It waits for members that are silent, so only ctx limits it.
func (c *Client) Migration(ctx context.Context) (m Migration, err error) {
	err = c.exchange(ctx, request{method: http.MethodGet, path: migrationPath, watch: true}, &m)
	return m, err
}

// FinishMigration ends the move, after which no etcd can be a member. It is refused unless every
// member runs Pando.
func (c *Client) FinishMigration(ctx context.Context) (m Migration, err error) {
	err = c.exchange(ctx, request{method: http.MethodDelete, path: migrationPath, watch: true}, &m)
	return m, err
}
