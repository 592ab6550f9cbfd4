package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheDataOfAConfigurationFileIsNotLeftBehind(t *testing.T) {
	const log = "member/wal/0.wal"
	etcds, link := dirWith(t, log), filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(etcds, link); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		inFile, winner string
		refused        bool
	}{
		"an empty directory":       {etcds, dirWith(t), true},
		"etcd's stale directory":   {etcds, dirWith(t, log), true},
		"another spelling":         {etcds, etcds + "/", false},
		"a link":                   {etcds, link, false},
		"a member of Pando":        {etcds, dirWith(t, log, "member/founding"), false},
		"a restored backup":        {etcds, dirWith(t, "restore.snap"), false},
		"data that has been moved": {etcds + ".gone", etcds, false},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := parse([]string{"--config-file", writeFile(t, "data-dir: "+c.inFile)}, []string{"ETCD_DATA_DIR=" + c.winner})
			if c.refused {
				ended(t, err, 1, "ETCD_DATA_DIR overrides it with "+c.winner+". etcd would use "+c.inFile)
			} else if err != nil || got.DataDir != filepath.Clean(c.winner) {
				t.Error(got, err)
			}
		})
	}
}

func TestATakeoverKeepsTheTLSOfAConfigurationFile(t *testing.T) {
	file := writeFile(t, "auto-tls: true\npeer-auto-tls: true\nlisten-peer-urls: https://127.0.0.1:2380\n"+
		"listen-client-urls: [https://127.0.0.1:2379, http://127.0.0.1:4001]")
	for setting, refused := range map[string]bool{
		"ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379":                        true,
		"ETCD_LISTEN_PEER_URLS=http://127.0.0.1:2380":                        true,
		"ETCD_LISTEN_CLIENT_URLS=https://127.0.0.1:2379,http://0.0.0.0:4001": true,
		"ETCD_LISTEN_CLIENT_URLS=https://0.0.0.0:2379,http://127.0.0.1:4001": false,
	} {
		check := func(trace string) error {
			return must(t, []string{setting}, "--config-file", file, "--data-dir", dirWith(t, trace)).CheckTakeover()
		}
		if err := check("member/wal/0.wal"); (err != nil) != refused {
			t.Errorf("%s: %v", setting, err)
		}
		if err := check("member/founding"); err != nil {
			t.Errorf("%s at a member of Pando: %v", setting, err)
		}
	}
}

func TestOnlyAConflictWithTheFileIsAWarning(t *testing.T) {
	file := writeFile(t, "election-timeout: 2s\nenable-v2: yes\nadvertise-client-urls: [http://a:2379]")
	for setting, warns := range map[string]bool{
		"ETCD_ELECTION_TIMEOUT=2000": false, "ETCD_ELECTION_TIMEOUT=3000": true,
		"ETCD_ENABLE_V2=true": false, "ETCD_ENABLE_V2=false": true,
		"ETCD_ADVERTISE_CLIENT_URLS=http://a:2379": false, "ETCD_ADVERTISE_CLIENT_URLS=http://b:2379": true,
	} {
		if got := warnings(must(t, []string{setting}, "--config-file", file)); strings.Contains(got, "shadowed") != warns {
			t.Errorf("%s: %q", setting, got)
		}
	}
}

func TestATakeoverOpensNoPortForProbes(t *testing.T) {
	for flags, refused := range map[string]bool{
		"--listen-client-http-urls=http://0.0.0.0:2382 --enable-grpc-gateway=false":                      true,
		"--listen-client-http-urls=https://0.0.0.0:2383,HTTP://0.0.0.0:2382 --enable-grpc-gateway=False": true,
		"--listen-client-http-urls=https://0.0.0.0:2382 --enable-grpc-gateway=false":                     false,
		"--listen-client-http-urls=http://0.0.0.0:2382":                                                  false,
		"--listen-metrics-urls=http://0.0.0.0:2382 --enable-grpc-gateway=false":                          false,
	} {
		args := strings.Fields("--auto-tls --listen-client-urls=https://127.0.0.1:2379 " + flags)
		check := func(trace string) error {
			return must(t, []string{"ETCD_DATA_DIR=" + dirWith(t, trace)}, args...).CheckTakeover()
		}
		if err := check("member/wal/0.wal"); (err != nil) != refused {
			t.Errorf("%s: %v", flags, err)
		}
		if err := check("member/founding"); err != nil {
			t.Errorf("%s at a member of Pando: %v", flags, err)
		}
	}
}
