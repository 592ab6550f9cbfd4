package config

import (
	"errors"
	"flag"
	"regexp"
	"strings"
)

func (f *flags) siteFlags(s *flag.FlagSet) {
	s.Var((*siteName)(&f.cfg.Site), "site", "`Name` of the data centre or availability zone of this member. "+
		"With --init and --join, the leader spreads the votes over the sites.")
	s.BoolVar(&f.cfg.AvoidLeadership, "avoid-leadership", false,
		"Hand the leadership to another voter whenever this member is elected. Use it at a distant site.")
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
