package config

import (
	"slices"
	"strings"
	"testing"
)

// test/program/image has these starts with real volumes and users.
func TestWhereTheImageLooksForEtcdsData(t *testing.T) {
	image := brought(t, "Dockerfile", "/data")
	t.Chdir("/")
	for setting, want := range map[string][]string{
		"ETCD_NAME=a":                   {"/bitnami/etcd/data", "/data/data", "/a.etcd", "/var/lib/etcd/a.etcd"},
		"ETCD_DATA_DIR=./relative/":     {"/var/lib/etcd/relative"},
		"PANDO_DATA_DIR=/data/pando":    {"/data/data"},
		"PANDO_DATA_DIR=/data":          nil,
		"PANDO_DEFAULT_DATA_DIR=/other": nil, // as in the package
	} {
		var got []string
		for _, former := range must(t, append(image, setting)).formerDirs {
			got = append(got, former.path)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: %q", setting, got)
		}
	}
}

func TestOnlyANewMemberIsRefusedBesideEtcdsData(t *testing.T) {
	const log = "member/wal/0.wal"
	for name, c := range map[string]struct {
		own, former string
		refused     bool
	}{
		"a new member":       {dirWith(t), dirWith(t, log), true},
		"an existing member": {dirWith(t, log), dirWith(t, log), false},
		"a restored backup":  {dirWith(t, "restore.snap"), dirWith(t, log), false},
		"only certificates":  {dirWith(t), dirWith(t, "pki/ca.crt"), false},
	} {
		cfg := Config{DataDir: c.own, formerDirs: []formerDir{{path: c.former}}}
		if err := cfg.CheckNewMember(); (err != nil) != c.refused {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestStartsThatGetTheirKeysElsewhereAreNotRefused(t *testing.T) {
	for _, cfg := range []Config{{ProxyMode: true}, {Enrollment: Enrollment{Join: "token"}}, {Offsite: Offsite{Restore: "latest"}}} {
		cfg.DataDir, cfg.formerDirs = dirWith(t), []formerDir{{path: dirWith(t, "member/wal/0.wal")}}
		if err := cfg.CheckNewMember(); err != nil {
			t.Error(err)
		}
	}
}

func TestBitnamisRootPasswordIsNotTakenForProtection(t *testing.T) {
	for _, name := range []string{"ETCD_ROOT_PASSWORD", "ETCD_ROOT_PASSWORD_FILE"} {
		got := warnings(must(t, []string{name + "=hunter2"}))
		if !strings.Contains(got, name+" sets no password") || strings.Contains(got, "hunter2") {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestBitnamisDataIsServedOnAllAddresses(t *testing.T) {
	image := brought(t, "Dockerfile", "/data")
	for dir, refused := range map[string]bool{"/bitnami/etcd/data": false, "/data/data": false, "/etcd-data": true} {
		if err := must(t, image, "--data-dir", dir).openedPort; (err != nil) != refused {
			t.Errorf("%s: %v", dir, err)
		}
	}
}
