// Package tlsconfig turns the certificate flags of a port into configurations for crypto/tls that follow the files: a
// certificate, key or bundle of authorities that is replaced counts from the next handshake on, without a restart.
//
//	files.go    reads the files and says why one cannot be read
//	pem.go      finds certificates and keys in what people take for PEM
//	convert.go  what a file is that holds something else, and the command that converts it
//	parse.go    blocks to certificates with their keys, and to authorities
//	watched.go  notices that files have changed
//	source.go   a port's files
//	serve.go    the configuration for those who connect to the port
//	dial.go     connections to other members
//	madeup.go   certificates that are made up, for --auto-tls
//	narrow.go   revocation lists, and names that a certificate must have
//	address.go  compares a certificate with the address that it comes from
//	open.go     closes open connections whose certificate is revoked
//	chain.go    why package x509 refuses a certificate
//	advice.go   what to do about a handshake that failed
//	log.go      the log line that says so, now and then
//	system.go   the system's authorities
//
// It promises
//   - that only ClientCertAuth demands a certificate, and that it trusts the system's authorities if there is no bundle;
//   - that files which cannot be used never replace ones that can: a certificate and its key are taken together or not at
//     all, so that a handshake between the writing of the one and the other succeeds with the old pair;
//   - that a change is logged once, taken or not, and that looking costs at most one stat per file and second, within a
//     handshake: no goroutine, no timer;
//   - that what others do takes a bounded number of log lines, of bounded length.
//
// A connection lives on when a certificate or an authority is replaced. Revocation ends it, if the caller runs Enforce.
//
// etcd's own client/pkg/transport.TLSInfo is not used: it cannot have a bundle without demanding certificates, it reads its
// bundle once, and the pair on each handshake, torn ones too.
package tlsconfig
