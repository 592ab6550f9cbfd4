package bootstrap

import (
	"errors"
	"strings"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/cluster/start/discovery"
	"pando/internal/host"
	"pando/internal/network/tlsconfig"
)

// Discovery returns the service of --discovery.
func Discovery(cfg *config.Config, network host.Network, log *zap.Logger) discovery.Service {
	if strings.HasPrefix(strings.ToLower(cfg.Discovery.URL), "https:") {
		if missing := tlsconfig.NoSystemAuthorities(); missing != "" {
			log.Error("the discovery service cannot be asked by https: " + missing)
		}
	}
	return discovery.Service{URL: cfg.Discovery.URL, Proxy: cfg.Discovery.Proxy, Network: network, Logger: log}
}

// ExplainDiscovery says what can be done about a discovery that failed, in etcd's words.
func ExplainDiscovery(cfg *config.Config, log *zap.Logger, err error) {
	token := config.Redacted(cfg.Discovery.URL)
	switch {
	case errors.Is(err, discovery.ErrDuplicateID):
		log.Error("member \"" + cfg.Name + "\" has previously registered with discovery service token (" + token + ").")
		log.Error("But no valid cluster configuration was found in the given data dir (" + cfg.DataDir + ").")
		log.Info("Please check the given data dir path if the previous bootstrap succeeded")
		log.Info("or use a new discovery token if the previous bootstrap failed.")
		log.Error("If this member has lost its data, replace its --discovery by --repair and an " +
			"--initial-cluster that lists the current members.")
	case errors.Is(err, discovery.ErrDuplicateName):
		log.Error("member with duplicated name has registered with discovery service token(" + token + ").")
		log.Error("please check (cURL) the discovery token for more information.")
		log.Error("please do not reuse the discovery token and generate a new one to bootstrap the cluster.")
	default:
		log.Info("discovery token " + token + " was used, but failed to bootstrap the cluster.")
		log.Info("please generate a new discovery token and try to bootstrap again.")
	}
}
