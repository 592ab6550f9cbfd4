package config

import (
	"flag"
	"fmt"
	"net/netip"
	"strings"
)

// Self is what /v2/self answers by.
type Self struct {
	On             bool
	TrustedProxies []netip.Prefix // who may speak for other addresses
}

func (f *flags) selfFlags(s *flag.FlagSet) {
	s.BoolVar(&f.cfg.Self.On, "self", false,
		"Serve /v2/self, where a client can read its own configuration without a password. You assign keys to "+
			"a client's IP address by writing a mapping below /_self.")
	s.Var((*networks)(&f.cfg.Self.TrustedProxies), "trusted-proxies",
		"`Addresses` and networks of reverse proxies whose X-Forwarded-For header is trusted. Only --self "+
			"uses this list.")
}

// networks is a flag.Value: addresses and networks, separated by commas.
type networks []netip.Prefix

func (n *networks) String() string {
	var all []string
	for _, p := range *n {
		all = append(all, p.String())
	}
	return strings.Join(all, ",")
}

func (n *networks) Set(text string) error {
	*n = nil
	for _, one := range SplitList(text) {
		p, err := netip.ParsePrefix(one)
		if ip, bad := netip.ParseAddr(one); bad == nil {
			p, err = ip.Prefix(ip.BitLen())
		}
		if err != nil {
			return fmt.Errorf("%q is neither an address nor a network such as 10.0.0.0/8", one)
		}
		*n = append(*n, p.Masked())
	}
	return nil
}
