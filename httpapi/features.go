package httpapi

import "net/netip"

// Self lets each machine read what is mapped to its address, at /v2/self, without a name or a password.
type Self struct {
	// TrustedProxies may say in X-Forwarded-For whom they speak for.
	TrustedProxies []netip.Prefix
}
