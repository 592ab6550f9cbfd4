package discovery

import "errors"

// What stops a member for good. The texts are those of etcd, but for ErrLost, on which etcd crashes.
var (
	// ErrBadEndpoint: what answers under the URL is not etcd's v2 keys.
	ErrBadEndpoint = errors.New("discovery: bad discovery endpoint")
	// ErrBadSize: _config/size is not the size of a cluster.
	ErrBadSize = errors.New("discovery: size key is bad")
	// ErrFull: as many members as the token is for have registered, and this one is not among them.
	ErrFull = errors.New("discovery: cluster is full")
	// ErrDuplicateID: this member has registered before, and has lost its data since.
	ErrDuplicateID = errors.New("discovery: found duplicate id")
	// ErrLost: this member has registered, but is not among the members that the service names in the end, or not as it registered.
	ErrLost = errors.New("discovery: this member's registration was removed or changed")
	// ErrDuplicateName: two of the members have one name.
	ErrDuplicateName = errors.New("discovery: found duplicate name")
	// ErrInvalidURL: somebody has registered something that is no list of NAME=URL.
	ErrInvalidURL = errors.New("discovery: invalid URL")
)

// errUnreachable marks what another attempt may cure.
var errUnreachable = errors.New("the discovery service cannot be reached")

// JoinError says that a member could not join. It wraps one of this package's errors, one that the service reports, or a
// context's.
type JoinError struct{ err error }

func (e *JoinError) Error() string { return "failed to join discovery cluster (" + e.err.Error() + ")" }
func (e *JoinError) Unwrap() error { return e.err }
