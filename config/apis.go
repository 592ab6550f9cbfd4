package config

import (
	"flag"
	"strings"
)

// APIs says which ways to the keys were switched on or off, besides --enable-v3.
type APIs struct {
	// V2On and V2Off are both false unless a setting decides. Then the data directory does.
	V2On, V2Off bool
	GatewayOff  bool // the v3 API is not served in JSON
	// V2InV3 is --experimental-enable-v2v3: the prefix below which etcd has kept v2 keys as v3 keys.
	V2InV3 string
}

func apiFlags(s *flag.FlagSet) {
	s.Bool("enable-v2", false, // the default does not count: see APIs
		"Serve the v2 API. During a live migration from etcd 3.4 or 3.5, the default is false. It is also false after "+
			"any migration from an etcd that meets three conditions: it was version 3.4 or later, it had v3 "+
			"authentication on, and it had no v2 keys. Default: true.")
	s.Bool("enable-grpc-gateway", true, "Serve the JSON gateway of the v3 API at /v3/.")
	s.String("v2-deprecation", "not-yet",
		"etcd's deprecation `stage` for the v2 API. not-yet has no effect. The stages write-only, "+
			"write-only-drop-data and gone all act like --enable-v2=false. No stage deletes data.")
	s.String("experimental-enable-v2v3", "",
		"`Prefix` under which etcd stored its v2 keys as v3 keys. Pando does not support this feature, and "+
			"refuses to start on an etcd data directory that has such keys. The error message explains how to "+
			"migrate them.")
}

func (f *flags) apis() (a APIs) {
	a.V2On = f.value("enable-v2") == "true"
	a.V2Off = f.given("enable-v2") && !a.V2On
	a.GatewayOff = f.value("enable-grpc-gateway") == "false"
	if a.V2InV3 = f.value("experimental-enable-v2v3"); a.V2InV3 != "" {
		f.warn("%s is not carried out: v2 keys are kept apart, and `pando share` gives them to both APIs", f.from["experimental-enable-v2v3"])
	}
	if stage := f.value("v2-deprecation"); !a.V2On && (strings.HasPrefix(stage, "write-only") || stage == "gone") {
		a.V2Off = true
	}
	if a.V2Off && !f.v3.enable {
		f.warn("both the v2 and the v3 API are off: this member serves no keys")
	}
	return a
}
