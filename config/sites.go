package config

import (
	"errors"
	"flag"
	"regexp"
	"strings"
)

func (f *flags) siteFlags(s *flag.FlagSet) {
	s.Var((*siteName)(&f.cfg.Site), "site",
		"`Name` of this member's data centre or availability zone. In a cluster that uses --init and --join, "+
			"the leader chooses the voters so that they are spread over the sites.")
	s.BoolVar(&f.cfg.AvoidLeadership, "avoid-leadership", false,
		"Transfer leadership to another voter whenever this member is elected. Use it for a member that is "+
			"far from the others.")
}

// siteName is the value of --site.
type siteName string

var validSite = regexp.MustCompile(`^[\pL\pN][\pL\pN._-]*$`)

const maxSiteName = 63 // bytes, as for the value of a label in Kubernetes

func (n *siteName) String() string { return string(*n) }

func (n *siteName) Set(text string) error {
	text = strings.TrimSpace(text)
	if text != "" && (len(text) > maxSiteName || !validSite.MatchString(text)) {
		return errors.New("a site is a name such as fra or eu-west-1a: up to 63 letters, digits, dots, " +
			"hyphens and underscores, beginning with a letter or a digit")
	}
	*n = siteName(text)
	return nil
}
