// Package gateways has no code of its own. Its tests run one table: what stands between Pando's client
// and a member, what goes wrong there, and who meets the fault. Locks run in virtual time, because their
// promises are about time. The other commands are real processes, and run in both APIs.
//
// The gateway fails, redirects or falls silent. The client must repeat no write, lose no event, and
// keep its locks.
package gateways
