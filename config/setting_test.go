package config

import (
	"math"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap/zapcore"
)

// eachSource parses one setting from the command line, from a variable and from a configuration file.
func eachSource(t *testing.T, flagName, text string, try func(t *testing.T, c *Config, err error)) {
	t.Helper()
	file := func(t *testing.T) string { return writeFile(t, flagName+": "+text+"\n") }
	for source, parse := range map[string]func(*testing.T) (*Config, error){
		"flag": func(*testing.T) (*Config, error) { return parse([]string{"--" + flagName + "=" + text}, nil) },
		"variable": func(*testing.T) (*Config, error) {
			return parse(nil, []string{"ETCD_" + variable(flagName) + "=" + text})
		},
		"file": func(t *testing.T) (*Config, error) { return parse([]string{"--config-file", file(t)}, nil) },
	} {
		t.Run(source+" "+flagName+" "+text, func(t *testing.T) {
			c, err := parse(t)
			try(t, c, err)
		})
	}
}

// TestSwitches: a file has the words of YAML 1.1, flags and variables those of etcd.
func TestSwitches(t *testing.T) {
	for want, words := range map[bool]string{
		true: "yes Yes YES y on On ON true True TRUE t 1", false: "no No NO n off Off OFF false False FALSE f 0",
	} {
		for _, text := range strings.Fields(words) {
			c, err := parse([]string{"--config-file", writeFile(t, "strict-reconfig-check: "+text+"\n")}, nil)
			if err != nil || c.StrictReconfig != want {
				t.Errorf("%s in a file: %+v, %v", text, c, err)
			}
			_, plain := strconv.ParseBool(text)
			for _, from := range []struct{ args, environ []string }{
				{args: []string{"--strict-reconfig-check=" + text}}, {environ: []string{"ETCD_STRICT_RECONFIG_CHECK=" + text}},
			} {
				c, err := parse(from.args, from.environ)
				if (err == nil) != (plain == nil) || err == nil && c.StrictReconfig != want {
					t.Errorf("%v: %v", from, err)
				}
			}
		}
	}
}

// TestNumbers: whole numbers as YAML has them.
func TestNumbers(t *testing.T) {
	for _, text := range strings.Fields("5000 +5000 5_000 0x1388 0o11610 0b1001110001000 5000.0 5e3 5.0E3") {
		eachSource(t, "snapshot-count", text, func(t *testing.T, c *Config, err error) {
			if err != nil || c.SnapshotCount != 5000 {
				t.Errorf("read as %+v, %v", c, err)
			}
		})
	}
	for _, text := range strings.Fields("1.5 5e-1 many -1 1e99") {
		eachSource(t, "snapshot-count", text, func(t *testing.T, c *Config, err error) {
			if c != nil || !strings.Contains(err.Error(), "snapshot-count") && !strings.Contains(err.Error(), "SNAPSHOT_COUNT") {
				t.Errorf("not refused: %v", err)
			}
		})
	}
}

// TestTimes: a plain number is milliseconds, and units are understood.
func TestTimes(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"250": 250 * time.Millisecond, "250ms": 250 * time.Millisecond, "0.25s": 250 * time.Millisecond, "250 ms": 250 * time.Millisecond,
		"1s": time.Second, "1S": time.Second, "2 sec": 2 * time.Second, "3 seconds": 3 * time.Second, "1_000": time.Second, "10us": time.Millisecond,
		"4000.0": 4 * time.Second,
	} {
		eachSource(t, "heartbeat-interval", text, func(t *testing.T, _ *Config, err error) {
			if err != nil && !strings.Contains(err.Error(), "5 times") {
				t.Error(err)
			}
		})
		c := must(t, []string{"ETCD_ELECTION_TIMEOUT=50s"}, "--heartbeat-interval", text, "--ttl-grace="+text, "--idle-timeout", text,
			"--header-timeout", text, "--request-timeout", text, "--slow-request", text, "--proxy-failure-wait", text, "--proxy-refresh-interval", text,
			"--proxy-dial-timeout", text, "--proxy-write-timeout", text, "--proxy-read-timeout", text)
		for i, got := range []time.Duration{c.Heartbeat, c.TTLGrace, c.Limits.IdleTimeout, c.Limits.HeaderTimeout, c.Limits.RequestTimeout, c.SlowRequest,
			c.Proxy.FailureWait, c.Proxy.RefreshInterval, c.Proxy.DialTimeout, c.Proxy.WriteTimeout, c.Proxy.ReadTimeout} {
			if got != want {
				t.Errorf("%s: time %d is %v, want %v", text, i, got, want)
			}
		}
	}
	for _, text := range []string{"soon", "-1s", "1x", "1,5s", "ms"} {
		eachSource(t, "election-timeout", text, func(t *testing.T, c *Config, err error) {
			if c != nil || !strings.Contains(err.Error(), "250ms or 1.5s, or a number of milliseconds") {
				t.Errorf("%v, %v", c, err)
			}
		})
	}
}

// TestNoLimit: the numbers that stand for "no limit" elsewhere.
func TestNoLimit(t *testing.T) {
	for _, n := range []string{"2147483647", "4294967295", "18446744073709551615"} {
		c := must(t, nil, "--max-concurrent-streams="+n, "--max-watchers="+n, "--max-connections="+n, "--max-body-bytes="+n,
			"--idle-timeout="+n, "--max-wals="+n, "--max-snapshots="+n, "--data-dir=d")
		if l := c.Limits; l.Streams != math.MaxInt32 || l.Watchers != math.MaxInt32 || l.BodyBytes != maxBodyBytes || l.IdleTimeout < 24*24*time.Hour {
			t.Errorf("%s: %+v", n, l)
		}
		if c.MaxWALs != 0 || c.MaxSnapshots != 0 {
			t.Errorf("%s: %d logs and %d snapshots are kept, want all", n, c.MaxWALs, c.MaxSnapshots)
		}
		if got, want := warnings(c), "--max-body-bytes: there is always a limit; 33554432 is the maximum, and is used"; got != want {
			t.Errorf("%s: warnings %q, want %q", n, got, want)
		}
	}
}

// TestEnvFile: values as Docker and systemd pass them on from a file that was written for a shell.
func TestEnvFile(t *testing.T) {
	for _, text := range []string{
		`"/data"`, `'/data'`, "/data ", "/data\r", "\"/data\"\r", "\t/data", `" /data "`, "/data # on the SSD", "/data\t#x", `"/data" # on the SSD`, `'/data'#x`,
		"“/data”", "‘/data’", "„/data“", `/data \`, `"/data" \`,
	} {
		c := must(t, []string{"ETCD_DATA_DIR=" + text, "PANDO_NAME='one'", `ETCD_WAL_DIR="" # unused`, "ETCD_ELECTION_TIMEOUT=\"2000\"",
			`ETCD_ADVERTISE_CLIENT_URLS="http://a:1,http://b:1"`})
		if c.DataDir != "/data" || c.Name != "one" || c.WALDir != "/data/member/wal" || c.Election != 2*time.Second || len(c.AdvertiseClient) != 2 {
			t.Errorf("%q: read as %+v", text, c)
		}
		if got := warnings(c); !strings.Contains(got, "ETCD_DATA_DIR") || !strings.Contains(got, "PANDO_NAME") || strings.Contains(got, "/data") {
			t.Errorf("%q: warnings %q", text, got)
		}
	}
	for _, text := range []string{"/da#ta", "/a b", `/a"b"`} {
		c := must(t, []string{"ETCD_DATA_DIR=" + text})
		if c.DataDir != text || warnings(c) != "" {
			t.Errorf("%q became %q: %q", text, c.DataDir, warnings(c))
		}
	}
}

// TestExistingName: data that lies in a directory with quotes in its name stays in use.
func TestExistingName(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{`"data"`, "~", "$HOME", "data # x", "data\r"} {
		if err := os.Mkdir(name, 0o700); err != nil {
			t.Fatal(err)
		}
		c := must(t, []string{"ETCD_DATA_DIR=" + name})
		if !strings.HasSuffix(c.DataDir, "/"+name) {
			t.Errorf("%q is used for %q", c.DataDir, name)
		}
	}
}

// TestUnexpanded: what only a shell, systemd or a template engine replaces never becomes a directory or an address.
func TestUnexpanded(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, text := range []string{"~/etcd", "~", "~etcd/data", "$HOME/etcd", "${DATA}/etcd", "/data/$(hostname)", "/data/`hostname`", "/data/{{ name }}", "/data/%H", "%h/etcd", "%S/etcd", "/data/<name>"} {
		for _, name := range []string{"data-dir", "wal-dir"} {
			eachSource(t, name, "'"+text+"'", func(t *testing.T, c *Config, err error) {
				if c != nil || !strings.Contains(err.Error(), "Write the") {
					t.Errorf("%+v, %v", c, err)
				}
			})
		}
	}
	for _, text := range []string{"http://$(hostname):2379", "http://${HOSTNAME}:2379", "http://$IP:2379", "http://{{ ip }}:2379", "http://%H:2379", "http://<IP>:2379"} {
		_, err := parse(nil, []string{"ETCD_ADVERTISE_CLIENT_URLS=" + text})
		if exit := ended(t, err, 1, "ETCD_ADVERTISE_CLIENT_URLS", "Write"); strings.Contains(exit.Stderr, text) {
			t.Errorf("the value is told: %s", exit.Stderr)
		}
	}
	for _, text := range []string{"$(hostname)", "${HOSTNAME}", "`hostname`", "$HOSTNAME", "%H", "{{.Name}}"} {
		c := must(t, []string{"ETCD_NAME=" + text})
		if c.Name != text || !strings.Contains(warnings(c), "ETCD_NAME: the value contains") {
			t.Errorf("%q: %q, %q", text, c.Name, warnings(c))
		}
	}
	if c := must(t, nil, "--listen-client-urls", "http://[fe80::1%a]:2379"); c.ListenClient[0].Address != "[fe80::1%a]:2379" {
		t.Errorf("an address with its interface was changed: %q", c.ListenClient[0].Address)
	}
	if c := must(t, nil, "--discovery", "http://u:pa$$word@h:1/t"); c.Discovery.URL != "http://u:pa$$word@h:1/t" {
		t.Errorf("a password was changed: %q", c.Discovery.URL)
	}
}

// TestContainerArguments: lists of arguments are YAML, where a flag and its value easily become one word, and quotes stay.
func TestContainerArguments(t *testing.T) {
	c := must(t, nil, "--name one", `--data-dir="/data"`, "--initial-cluster one=http://127.0.0.1:2380,two=http://127.0.0.2:2380",
		"--strict-reconfig-check true", "-debug  true", "--initial-advertise-peer-urls=http://127.0.0.1:2380\n", "--experimental-x 5")
	if c.Name != "one" || c.DataDir != "/data" || len(c.InitialCluster) != 2 || !c.StrictReconfig || c.LogLevel != zapcore.DebugLevel {
		t.Errorf("read as %+v", c)
	}
}

// TestChoices: words in any case, and the switches that YAML tools make of on and off.
func TestChoices(t *testing.T) {
	for _, text := range []string{"off", "Off", "OFF", "false"} {
		eachSource(t, "proxy", text, func(t *testing.T, c *Config, err error) {
			if err != nil || c.ProxyMode {
				t.Errorf("%+v, %v", c, err)
			}
		})
	}
	eachSource(t, "initial-cluster-state", "Existing", func(t *testing.T, c *Config, err error) {
		if err != nil || !c.JoinExisting {
			t.Errorf("%+v, %v", c, err)
		}
	})
}
