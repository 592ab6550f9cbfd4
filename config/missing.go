package config

import (
	"cmp"
	"flag"
	"strings"

	"go.yaml.in/yaml/v3"
)

// These are the flags of etcd 3.6's discovery through the v3 API, which Pando does not have.
var (
	discoverySwitches = []string{"discovery-insecure-transport", "discovery-insecure-skip-tls-verify"}
	discoveryValues   = []string{
		"discovery-token", "discovery-endpoints", "discovery-dial-timeout", "discovery-request-timeout",
		"discovery-keepalive-time", "discovery-keepalive-timeout", "discovery-cert", "discovery-key",
		"discovery-cacert", "discovery-user", "discovery-password",
	}
)

// discoverySection is where etcd's configuration file has those settings.
const discoverySection = "discovery-config"

// unusedDiscovery names where a token or endpoints were given, or returns "". The other settings ask
// for no discovery, and tools pass them with their defaults.
func (f *flags) unusedDiscovery() string {
	return cmp.Or(f.from["discovery-token"], f.from["discovery-endpoints"])
}

// namesDiscovery reports whether the section has a token or endpoints. Tools write it with nothing but defaults.
func namesDiscovery(n *yaml.Node, depth int) bool {
	for i := 0; n.Kind == yaml.MappingNode && depth < 3 && i < len(n.Content); i += 2 {
		key, value := strings.ToLower(n.Content[i].Value), resolved(n.Content[i+1])
		named := strings.HasSuffix(key, "token") || strings.HasSuffix(key, "endpoints")
		if named && !isEmpty(value) || namesDiscovery(value, depth+1) {
			return true
		}
	}
	return false
}

// isEmpty reports whether a value of the file says nothing.
func isEmpty(n *yaml.Node) bool { return isNull(n) || n.Value == "" && len(n.Content) == 0 }

// isBlank reports whether a flag on the command line was given without a value.
func isBlank(v flag.Value) bool {
	switch v := v.(type) {
	case *setting:
		return !v.taken
	case *ignored:
		return v.text == ""
	}
	return false
}

// CheckDiscovery refuses to begin alone where the settings ask for a discovery that Pando does not
// have. Call it when the data directory is empty; CheckBootstrap does. The error is an *ExitError.
func (c *Config) CheckDiscovery() error {
	others := len(c.InitialCluster) > 1 || c.ProxyMode && !c.defaultCluster || c.Discovery.URL+c.Discovery.SRV != ""
	if c.unusedDiscovery == "" || others {
		return nil
	}
	return refuse("%s: discovery through the v3 API is not supported, and this member would form a cluster of its own. "+
		"Name all members in --initial-cluster, or use --discovery or --discovery-srv; to run alone, remove the setting", c.unusedDiscovery)
}

// missingCommands are etcd's sub-commands, and what takes their place.
var missingCommands = map[string]string{
	"grpc-proxy": "There is no grpc-proxy: pando --proxy on --initial-cluster NAME=PEER_URL,... passes gRPC on, " +
		"without a cache; etcd's own grpc-proxy works in front of Pando, too",
	"gateway": "There is no gateway: pando --proxy on --initial-cluster NAME=PEER_URL,... passes all requests on; " +
		"etcd's own gateway works in front of Pando, too",
}
