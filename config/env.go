package config

import (
	"flag"
	"maps"
	"regexp"
	"slices"
	"strings"
)

const (
	ownPrefix  = "PANDO_"
	etcdPrefix = "ETCD_"
)

// variable is the name, without a prefix, of the environment variable that stands for a flag.
func variable(flagName string) string {
	return strings.ToUpper(strings.ReplaceAll(flagName, "-", "_"))
}

// parseEnvironment gives flags that the command line left alone the value of their variable, PANDO_
// before ETCD_ (docs/dev/spec/server.md, section 1). An empty variable counts as unset. It notes each variable
// of either prefix: used, shadowed or unknown, so that a misspelt one is not lost in silence. Only
// the value of one that is used is told: what the others hold may be anybody's secret.
func (f *flags) parseEnvironment(environ []string) error {
	values := map[string]string{}
	for _, pair := range environ {
		name, value, _ := strings.Cut(pair, "=")
		if strings.HasPrefix(name, ownPrefix) || strings.HasPrefix(name, etcdPrefix) {
			values[name] = value
		}
		if name == "KUBERNETES_SERVICE_HOST" {
			f.inPod = value != ""
		}
	}
	f.leaveServices(values)
	f.takePackaged(values)
	f.takeRootPassword(values)
	var failed error
	f.all.VisitAll(func(fl *flag.Flag) {
		if fl.Name == "version" {
			return // images set ETCD_VERSION=v2.3.8 for their own use; etcd trips over it
		}
		if name := etcdPrefix + variable(fl.Name); (fl.Name == "init" || fl.Name == "join") && values[name] != "" {
			// Start scripts for etcd have variables of these names for their own use.
			f.warn("environment variable %s is ignored; the setting is %s%s", name, ownPrefix, variable(fl.Name))
			delete(values, name)
		}
		for _, prefix := range []string{ownPrefix, etcdPrefix} {
			name := prefix + variable(fl.Name)
			if value, set := values[name]; set && failed == nil {
				failed = f.setFromVariable(fl, name, value)
				delete(values, name)
			}
		}
	})
	if len(f.empty) > 0 {
		f.warn("environment variables that are empty count as not set: %s", strings.Join(f.empty, ", "))
	}
	if failed == nil {
		f.noteUnknown(slices.Sorted(maps.Keys(values)))
	}
	return failed
}

func (f *flags) setFromVariable(fl *flag.Flag, name, value string) error {
	switch by := f.from[fl.Name]; {
	case strings.HasPrefix(by, "--"):
		f.info("recognized environment variable %s, but unused: shadowed by corresponding flag", name)
		return nil
	case by != "":
		f.info("recognized environment variable %s, but unused: shadowed by %s", name, by)
		return nil
	}
	bare := f.bareValue(fl.Name, value, true)
	if bare == "" {
		f.forget(fl.Name)
		f.empty = append(f.empty, name)
		return nil
	}
	f.from[fl.Name] = name
	if _, ignored := fl.Value.(*ignored); ignored {
		f.forget(fl.Name) // noteIgnored says all there is to say
		return nil
	}
	if err := fl.Value.Set(bare); err != nil {
		return refuse("invalid value for %s: %s", name, withoutValue(err, value))
	}
	shown := shownValue(fl.Name, bare)
	if own, isEtcd := strings.CutPrefix(name, etcdPrefix); isEtcd {
		f.info("recognized and used environment variable %s=%s (%s%s would be used before it)", name, shown, ownPrefix, own)
	} else {
		f.info("recognized and used environment variable %s=%s", name, shown)
	}
	return nil
}

// ClientVariables are the variables, without their prefix PANDO_, that the client has for itself.
var ClientVariables = []string{"ENDPOINTS", "ENDPOINT", "USERNAME", "PASSWORD_FILE", "TIMEOUT", "TOTAL_TIMEOUT"}

// noteUnknown tells of variables that are no settings, by name.
func (f *flags) noteUnknown(names []string) {
	for _, name := range names {
		if own, isOurs := strings.CutPrefix(name, ownPrefix); isOurs && slices.Contains(ClientVariables, own) {
			continue
		}
		prefix := ownPrefix
		if strings.HasPrefix(name, etcdPrefix) {
			prefix = etcdPrefix
		}
		word := strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(name, prefix), "_", "-"))
		switch {
		case isForeign(word):
			f.warn(noMeaning, name)
		case word == "version" || word == "unsupported-arch":
			f.info(noMeaning, name) // those that images, and etcd on other processors, have for themselves
		default:
			f.warn("unrecognized environment variable %s%s", name,
				f.didYouMean(word, func(flagName string) string { return prefix + variable(flagName) }))
		}
	}
}

// services are the variables, without a prefix, that Kubernetes sets for each service and Docker
// for each link. One that is called etcd or pando has settings' prefixes.
var services = regexp.MustCompile(`^(\w+_)?(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_\d+_(TCP|UDP|SCTP)(_\w+)?)$|^ENV_`)

// leaveServices takes the variables of services out of values. Nobody meant them for a server.
func (f *flags) leaveServices(values map[string]string) {
	var found []string
	for name, value := range values {
		prefix, rest, _ := strings.Cut(name, "_")
		port := strings.HasSuffix(name, "_PORT") && strings.Contains(value, "://")
		link := rest == "NAME" && strings.HasPrefix(value, "/") && strings.HasSuffix(value, "/"+strings.ToLower(prefix))
		if port || link || services.MatchString(rest) {
			found = append(found, name)
			delete(values, name)
		}
	}
	if len(found) > 0 {
		slices.Sort(found)
		f.info("left alone, as Docker or Kubernetes sets them for a service of that name: %s", strings.Join(found, ", "))
	}
}
