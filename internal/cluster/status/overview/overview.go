// Package overview describes how a cluster is, and judges what is wrong with it. The web page and
// `pando status` share its rules. Members and clients of different releases exchange these types as
// JSON, so a field keeps its name, and a missing field must not look like a problem.
package overview

// Cluster is the document that the page gets. Anybody may read it, so it names no key and
// no directory.
type Cluster struct {
	Verdict
	Self    string   `json:"self"`   // "" if a client has asked each member
	Leader  string   `json:"leader"` // "" if none is known
	Members []Member `json:"members"`
	V2      bool     `json:"v2"` // this member serves the API
	V3      bool     `json:"v3"`
	Shares  int      `json:"shares"`
	Raised  []string `json:"raised,omitempty"` // alarms that hold until they are disarmed
	// Passwords: at least one API has authentication on.
	Passwords bool `json:"passwords"`
	// SiteDanger says which site the quorum depends on, and what helps.
	SiteDanger string `json:"siteDanger,omitempty"`
	// BadEndpoints fail, or lead to another cluster. Only a client sets this field.
	BadEndpoints []BadEndpoint `json:"badEndpoints,omitempty"`
	// EndpointsOnly says that the client has not tried the advertised URLs.
	EndpointsOnly bool `json:"-"`
}

// BadEndpoint is a URL at which a client has not found the cluster.
type BadEndpoint struct {
	URL     string `json:"url"`
	Member  string `json:"member,omitempty"` // the ID of the member that advertises the URL
	Reason  string `json:"reason"`
	Given   bool   `json:"given"`   // the user has named the URL
	Foreign bool   `json:"foreign"` // another cluster responds there
}

// Member is a member as another one sees it.
type Member struct {
	ID         string   `json:"id"`
	Name       string   `json:"name"` // "" until an added member has started
	ClientURLs []string `json:"clientURLs"`
	PeerURLs   []string `json:"peerURLs"`
	Connected  bool     `json:"connected"`
	Learner    bool     `json:"learner"` // has no vote
	Replica    bool     `json:"replica"` // a learner that serves clients and waits for no promotion
	Status     *Status  `json:"status"`  // null: it did not answer, or is an etcd
	// Differs says how its data differs from the others', and what to do.
	Differs string `json:"differs,omitempty"`
	// Unhealthy is why its /health fails. Only a client sets this field.
	Unhealthy string `json:"unhealthy,omitempty"`
	// MissedBy has the IDs of the members that are not connected to this member, or get no report from it.
	MissedBy []string `json:"missedBy,omitempty"`
	// PeerErrors has the errors that those members got from this member's peer port, by their IDs.
	PeerErrors map[string]string `json:"peerErrors,omitempty"`

	Site             string `json:"site,omitempty"`
	AvoidsLeadership bool   `json:"avoidsLeadership,omitempty"`

	MemberVerdict
}

// Status is how a member is, in its own words.
type Status struct {
	ID       string  `json:"id,omitempty"` // 1.1.0 does not send it
	Version  string  `json:"version"`
	Applied  uint64  `json:"applied"`     // index of the last applied entry
	Sync     float64 `json:"syncSeconds"` // a sync of its log, mean of the last few; 0 if none was lately
	DiskFree *int64  `json:"diskFree"`    // bytes, on the fuller disk if the log has its own; null for etcd
	DiskFull bool    `json:"diskFull"`
	V3Full   bool    `json:"v3Full"`  // no room for v3 keys, on the disk or within the quota
	V3Bytes  int64   `json:"v3Bytes"` // in use in its v3 database
	V3Quota  int64   `json:"v3Quota"` // 0: there is none
	V2Bytes  int64   `json:"v2Bytes"`
	V2Quota  int64   `json:"v2Quota"` // likewise
	// Quarantined: it serves no keys, because its data differs.
	Quarantined bool `json:"quarantined"`
	HasV3       bool `json:"hasV3"` // it has a database for v3 keys
	// V3Small says that the v3 database needs no compaction by default. Releases up to 1.5.0 always
	// expect compaction.
	V3Small bool `json:"v3Small,omitempty"`
	// UnfitToLead: the member reaches no majority of the voters, or has recently given the
	// leadership away because its disk hung.
	UnfitToLead bool `json:"unfitToLead,omitempty"`
	// ClockAhead is how far its clock is ahead of the agreed time.
	ClockAhead float64 `json:"clockAheadSeconds"`
	// Backup is left out if it has no scheduled backups.
	Backup *Backup `json:"backup,omitempty"`
	// Offsite is left out if it has no --backup-url. The newest success among all members counts.
	Offsite *Backup `json:"offsite,omitempty"`
	// Certificate is left out unless it is self-managed.
	Certificate *Certificate `json:"certificate,omitempty"`
	// Appends are, on the leader, the seconds that each follower took to acknowledge the last few appends, by ID. Those that got
	// none lately are left out.
	Appends map[string]float64 `json:"appends,omitempty"`

	// Unhealthy is why the member cannot serve.
	Unhealthy    string `json:"unhealthy,omitempty"`
	DiskStuck    bool   `json:"diskStuck,omitempty"`
	FilesMissing bool   `json:"filesMissing,omitempty"`
	FilesDamaged bool   `json:"filesDamaged,omitempty"`
	Migrating    bool   `json:"migrating,omitempty"` // the cluster still admits etcd 3
	// DiskStalls says that three syncs in the last ten minutes have each taken over a second.
	DiskStalls bool `json:"diskStalls,omitempty"`
	// Uptime is how long ago the member started. Releases up to 1.6.0 do not send it.
	Uptime float64 `json:"uptimeSeconds,omitempty"`
	// EarlierCluster has the peer URLs of a member of another cluster that takes this single server for its peer.
	EarlierCluster string `json:"earlierCluster,omitempty"`
	Mismatch
	// StaleCertificates says that the member cannot load its changed certificate files.
	StaleCertificates bool  `json:"staleCertificates,omitempty"`
	LeaderFlaps       bool  `json:"leaderFlaps,omitempty"` // five changes in ten minutes; only for scripts
	GuestWrites       bool  `json:"guestWrites,omitempty"` // all v2 keys, although there are passwords
	ServesV2          *bool `json:"servesV2,omitempty"`
	// AtLimit is "connections", "watchers" or "streams" while the member refuses more of them.
	AtLimit string `json:"atLimit,omitempty"`
	// An open port has a CA, but demands no certificate.
	OpenClientPort bool `json:"openClientPort,omitempty"`
	OpenPeerPort   bool `json:"openPeerPort,omitempty"`
	// PasswordsProtect says that passwords protect every API that the member serves.
	PasswordsProtect bool `json:"passwordsProtect,omitempty"`
	// An unprotected API is in use, and only the other API has passwords.
	UnprotectedV2 bool `json:"unprotectedV2,omitempty"`
	UnprotectedV3 bool `json:"unprotectedV3,omitempty"`
	// Overdue has the seconds until each overdue certificate expires. The keys are the kinds of package
	// expiry, and name no user.
	Overdue map[string]float64 `json:"overdueCertificates,omitempty"`
}

// Backup is what the page shows of a member's backups. It names no directory.
type Backup struct {
	Every   float64  `json:"everySeconds"`
	Age     *float64 `json:"ageSeconds"` // since the last success; null before the first
	Failing bool     `json:"failing"`
}

// Certificate is about the first to end of the certificates that a member shows to peers and
// to clients.
type Certificate struct {
	Left float64 `json:"leftSeconds"` // negative once it has expired
	Life float64 `json:"lifeSeconds"` // of a new one
}
