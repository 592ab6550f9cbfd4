package config

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"pando/internal/host/datadir"
)

// These are the directories of Pando's image and chart, and of the images that they replace.
const (
	imageDataDir   = "/data"
	chartDataDir   = "/data/pando"
	etcdWorkingDir = "/var/lib/etcd" // older images of etcd work in /
	bitnamiVolume  = "/bitnami/etcd"
	bitnamiDataDir = bitnamiVolume + "/data"
	bitnamiClaim   = imageDataDir + "/data" // the same directory, if the volume is mounted at /data
)

// formerDir is a place where another image, with the same settings, would have kept etcd's data.
type formerDir struct{ path, advice string }

// formerDirs lists only those images' defaults. A search of all mounts would also find backups, and
// could not tell an unreadable data directory from private certificates.
func (f *flags) formerDirs() []formerDir {
	at := func(path, user string) formerDir {
		change := "add the variable ETCD_DATA_DIR=" + path
		if !f.usesImageDataDir() {
			change = "change " + f.from["data-dir"] + " to " + path
		}
		return formerDir{path, fmt.Sprintf("To serve that data, %s, and run the container as the directory's owner "+
			"(usually user: %q). If this member should get its data from a running cluster instead, "+
			"or should be empty, name %s as the data directory", change, user, imageDataDir)}
	}
	named := f.name + datadir.DefaultSuffix
	switch {
	case !f.inImage:
	case f.usesImageDataDir():
		return []formerDir{
			at(bitnamiDataDir, "1001:0"), at(bitnamiClaim, "1001:0"),
			at(datadir.Absolute(named), "0:0"), at(filepath.Join(etcdWorkingDir, named), "0:0"),
		}
	case f.dataDir == chartDataDir:
		return []formerDir{{bitnamiClaim, "If this is a claim of Bitnami's chart, uninstall this release. " +
			"With one replica, install it again with dataDir=" + bitnamiClaim + ". " +
			"With more replicas, install it under another name, and restore a snapshot"}}
	case f.dataDir != "" && !filepath.IsAbs(f.dataDir):
		return []formerDir{at(filepath.Join(etcdWorkingDir, f.dataDir), "0:0")}
	}
	return nil
}

func (f *flags) usesImageDataDir() bool {
	return f.inImage && f.from["data-dir"] == packagedPrefix+variable("data-dir")
}

// isSidecar reports whether a pod that was written for etcd's image relies on etcd's default, which
// keeps other pods out. A pod that does not call the program etcd may rely on this image's default.
func (f *flags) isSidecar() bool {
	clientURLs := []string{"listen-client-urls", "listen-client-http-urls", "advertise-client-urls"}
	etcdsPod := f.inImage && f.inPod && f.asEtcd
	return etcdsPod && !slices.ContainsFunc(clientURLs, f.given)
}

// openedByImage refuses the image's default for the client port, because etcd's default is localhost.
// Bitnami's image listens on all addresses too.
func (f *flags) openedByImage() error {
	const name = "listen-client-urls"
	dir := datadir.Absolute(f.dataDir)
	ofBitnami := strings.HasPrefix(dir, bitnamiVolume) || dir == bitnamiClaim
	if ofBitnami || f.from[name] != packagedPrefix+variable(name) {
		return nil
	}
	everywhere := Redacted(f.listenClient.String())
	return refuse("without --%s, etcd served this data only on localhost, but this image would serve it on all addresses. "+
		"Set ETCD_LISTEN_CLIENT_URLS=%s to keep the data private, or ETCD_LISTEN_CLIENT_URLS=%s to open the port",
		name, strings.Replace(everywhere, "0.0.0.0", "localhost", 1), everywhere)
}

// noteUnusedVolume warns because the keys may be in an anonymous volume, which a new container lacks.
func (f *flags) noteUnusedVolume() {
	if f.usesImageDataDir() && exists(bitnamiVolume) {
		f.warn("the volume at %s is not used: this member's data is in %s, which needs a volume of its own. "+
			"See docs/reference/migration.md#where-etcds-data-is", bitnamiVolume, imageDataDir)
	}
}

// passwordAdvice says how to do what Bitnami's scripts do with a root password.
const passwordAdvice = "run `pando user add --v3 root` and `pando auth enable --v3`. See docs/security.md"

// takeRootPassword moves the variables of Bitnami's root password out of values.
func (f *flags) takeRootPassword(values map[string]string) {
	for _, name := range []string{"ETCD_ROOT_PASSWORD", "ETCD_ROOT_PASSWORD_FILE"} {
		if values[name] != "" {
			f.rootPassword = name
			f.warn("%s sets no password, and does not turn authentication on. Unless this cluster has passwords already, %s",
				name, passwordAdvice)
		}
		delete(values, name)
	}
}

// openFounding returns the refusal of CheckFounding. Outside Pando's image, Bitnami's own scripts may
// have started the server, and they set the password themselves.
func (f *flags) openFounding() error {
	if !f.inImage || f.rootPassword == "" {
		return nil
	}
	return refuse("%s asks for a password, but this image would start a new cluster without any. "+
		"Remove the variable, start the cluster, and %s", f.rootPassword, passwordAdvice)
}

// CheckFounding returns an *ExitError if a new cluster would lack the passwords that the settings ask
// for. Call it before a member with etcd's flags begins an empty cluster.
func (c *Config) CheckFounding() error { return c.openFounding }

// CheckNewMember returns an *ExitError if a member in the container image would begin empty beside
// etcd's data. Parse does not check this, because the image's health check may call Parse without
// the server's flags.
func (c *Config) CheckNewMember() error {
	if c.ProxyMode || c.Enrollment.Join != "" || c.Offsite.Restore != "" { // the keys come from elsewhere
		return nil
	}
	for _, former := range c.formerDirs {
		hasData := holdsData(former.path) || (exists(former.path) && isUnreadable(former.path))
		isNew := !holdsData(c.DataDir) && !usedByPando(c.DataDir)
		if hasData && isNew && !sameFile(former.path, c.DataDir) {
			return refuse("this member would start empty in %s, but %s holds data or cannot be read. %s. "+
				"See docs/reference/migration.md#where-etcds-data-is", c.DataDir, former.path, former.advice)
		}
	}
	return nil
}
