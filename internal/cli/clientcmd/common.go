package clientcmd

import (
	"flag"
	"slices"

	"pando/internal/cli/flags"
	"pando/internal/cli/session"
)

// commonFlags says which of the session's global flags a command takes. The zero value takes them all.
type commonFlags struct {
	only   []string // if this is set, the command takes no others
	except []string // or else it takes all but these
	why    string   // follows the command's name in the refusal of another flag

	// A shell's alias may put any global flag before a command's name, so such a flag is ignored there.
	// A command with a list in only refuses it, because it would seem to name the server or the user.
	// afterAlias turns that refusal off.
	afterAlias bool
}

// clusterFlags are the ways to name the cluster, of which only one can count.
var clusterFlags = []string{"endpoints", "endpoint", "peers", "discovery-srv"}

// loginFlags say how to log in. They may be empty, so that one script can serve clusters with and
// without TLS or passwords. A cluster that needs such a flag then refuses the command.
var loginFlags = []string{"ca-file", "cert-file", "key-file", "username", "password-file"}

// offline is for the commands that only work on files.
var offline = commonFlags{
	except: slices.Concat(clusterFlags, loginFlags, []string{"insecure-discovery", "no-sync"}),
	why:    "contacts no member",
}

// onThisMachine is for the commands that use the certificates in a member's data directory.
var onThisMachine = commonFlags{only: []string{"output"}, why: "works only on the member on this machine"}

// withCertificate is for the commands that use the member on this machine, unless --endpoints names others.
var withCertificate = commonFlags{
	only: []string{"output", "endpoints", "ca-file", "cert-file", "key-file"},
	why:  "uses the member on this machine, or --endpoints with a root's certificate",
}

// takes reports whether a global flag has an effect on the command. The check of a line, the help and
// the completion all ask here.
func (c *command) takes(name string) bool {
	switch {
	case name == "help":
		return true
	case name == "version":
		return false
	case name == "v3":
		return c.v3
	case c.common.only != nil:
		return slices.Contains(c.common.only, name)
	}
	return !slices.Contains(c.common.except, name)
}

// flagsOf returns the flags of a command, which may be nil, together with the global flags.
func flagsOf(cmd *command, global *flags.Set) *flags.Set {
	f := flags.New("")
	if cmd != nil {
		cmd.define(f)
	}
	f.Inherit(global)
	return f
}

// offeredFlags returns the flags that help and completion show for a command, or before any command
// if c is nil. Other names of a flag have no text of their own, and are left out.
func offeredFlags(c *command) (own, common []offeredFlag) {
	global := session.GlobalFlags()
	f := flagsOf(c, global)
	f.VisitAll(func(fl *flag.Flag) {
		switch {
		case fl.Usage == "":
		case !f.Inherited(fl.Name):
			own = append(own, offeredFlag{fl, f.Short[fl.Name]})
		case c == nil || c.takes(fl.Name):
			common = append(common, offeredFlag{fl, global.Short[fl.Name]})
		}
	})
	return own, common
}

// offeredFlag is a flag, and the letter that stands for it or "".
type offeredFlag struct {
	*flag.Flag
	short string
}
