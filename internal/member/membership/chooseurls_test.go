package membership

import (
	"net"
	"net/netip"
	"reflect"
	"strings"
	"testing"

	"pando/config"
	"pando/internal/network/netaddr"
)

// machine reads addresses such as eth0=10.0.0.1/24. A * marks the default route, a ~ a temporary one.
func machine(text string) (m netaddr.Machine) {
	for word := range strings.FieldsSeq(text) {
		device, prefix, _ := strings.Cut(strings.TrimRight(word, "*~"), "=")
		m = append(m, netaddr.Address{
			Device: device, Prefix: netip.MustParsePrefix(prefix), Routed: strings.Contains(word, "*"), Fleeting: strings.Contains(word, "~"),
		})
	}
	return m
}

func at(host, port string) []string {
	if host == "" {
		return nil
	}
	return []string{"https://" + net.JoinHostPort(host, port)}
}

func TestChoose(t *testing.T) {
	const two, docker = "eth0=10.0.0.1/24* eth1=10.8.0.1/24", "docker0=172.17.0.1/16 "
	for name, c := range map[string]struct{ flag, machine, last, other, peer, client string }{
		"nothing has changed":            {"", two, "10.0.0.1", "10.0.0.2", "10.0.0.1", "10.0.0.1"},
		"DHCP is late":                   {"", docker + "eth1=10.8.0.1/24", "10.0.0.1", "10.0.0.2", "10.0.0.1", "10.0.0.1"},
		"another network":                {"", docker + "eth0=10.5.0.1/24*", "10.0.0.1", "10.0.0.2", "10.5.0.1", "10.5.0.1"},
		"another lease without a route":  {"", "eth0=10.0.0.7/24", "10.0.0.1", "", "10.0.0.7", "10.0.0.7"},
		"a dropped flag":                 {"", two, "10.8.0.1", "", "10.8.0.1", "10.0.0.1"},
		"another lease on the second":    {"", two, "10.8.0.9", "", "10.8.0.1", "10.0.0.1"},
		"a joiner on the second":         {"", two, "", "10.8.0.2", "10.8.0.1", "10.0.0.1"},
		"a joiner without a network":     {"", docker, "", "10.0.0.2", "", "127.0.0.1"},
		"a joiner on the same machine":   {"", "", "", "127.0.0.1", "127.0.0.1", "127.0.0.1"},
		"founded without a network":      {"", two, "127.0.0.1", "", "10.0.0.1", "10.0.0.1"},
		"founded on a bridge":            {"", docker + two, "172.17.0.1", "", "10.0.0.1", "10.0.0.1"},
		"a copied directory":             {"", two, "localhost", "", "10.0.0.1", "10.0.0.1"},
		"a name":                         {"", two, "a.example", "", "a.example", "10.0.0.1"},
		"a temporary address":            {"", "eth0=fd00::9/64*~ eth0=fd00::1/64*", "fd00::9", "", "fd00::1", "fd00::1"},
		"a flag given later":             {"10.8.0.1", two, "10.0.0.1", "", "10.8.0.1", "10.0.0.1"},
		"loopback beside other machines": {"127.0.0.1", two, "10.0.0.1", "10.0.0.2", "10.0.0.1", "10.0.0.1"},
	} {
		args := []string{"--init", "--data-dir", t.TempDir()}
		if c.flag != "" {
			args = append(args, "--initial-advertise-peer-urls", at(c.flag, "2380")[0])
		}
		cfg, err := config.Parse(args)
		if err != nil {
			t.Fatal(err)
		}
		got := ChooseURLs(cfg, machine(c.machine), URLs{at(c.last, "2380"), at(c.last, "2379")}, at(c.other, "2380"))
		if want := (URLs{at(c.peer, "2380"), at(c.client, "2379")}); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
}
