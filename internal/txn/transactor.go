package txn

import "context"

// Transactor is an httpapi.Server that has transactions. Any other server lacks their route.
type Transactor interface {
	// Transact is Server.Do for a transaction with writes.
	Transact(context.Context, Ops) (Result, error)
	MaxTxnOps() int
}
