// Package enroll lets members and programs into a self-managed cluster: one that began with --init.
//
// Before a member starts:
//
//	prepare.go  makes the CA or joins, as package bootstrap has decided
//	state.go    what it remembers of that
//	token.go    the word that --join takes
//	joiner.go   asks a member for admission
//	certified.go  a restore joins with a certificate of the CA, in place of a token
//
// While it runs:
//
//	service.go  the Service, and its records in the tree
//	secure.go   switches authentication on in both APIs, once in the life of a cluster
//	peerport.go answers those who want to join
//	admit.go    adds a member, in the place of a silent one of the same name
//	tokens.go   makes, lists and revokes tokens
//	holders.go  signs the certificates of users
//	generations.go  which of them are valid, and the revocation of all but the newest
//	handshake.go  which certificates the ports accept
//	revoke.go   revokes them, and what was made with them
//	dismiss.go  ends them when their user is deleted
//	users.go    their users and roles in both APIs
//	routes.go   the requests of `pando token` and `pando cert`
//	renewal.go  keeps the member's own certificates valid
//	location.go keeps them and the state in step with the machine's addresses
//	rejoin.go   what --join means for a member with data: a new address, or a mistake
//
// On a member's machine:
//
//	local.go    finds the member by its data directory, and sends those requests as root
//
// On any machine:
//
//	issuer.go   sends the requests of `pando cert` and `pando token`
//
// It promises
//   - that a joiner sends its secret only to a member of the cluster that made the token;
//   - that the log and the tree hold neither a token nor a private key;
//   - that a refused token changes neither the cluster nor the joiner's directory;
//   - that a member's ID is used with one log only, whatever crashes or is lost;
//   - that a revoked certificate stays revoked when its name is issued again;
//   - that a certificate does not outlive its user.
//
// Every member has the CA's key, so that it can admit others and renew its certificates without a
// quorum. Withholding the key from read replicas would protect little, because any member's
// certificate allows writing to the Raft log.
//
// Its records are ordinary keys below /0 of the v2 tree, which no client reaches and which etcd and
// earlier releases ignore.
package enroll
