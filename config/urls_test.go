package config

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
)

// TestClusterOfOne: who says where this member is need not say that it is alone, whichever way and in whatever order.
func TestClusterOfOne(t *testing.T) {
	own, _ := ownAddress()
	const peer = "http://10.0.0.5:2380"
	for _, c := range []struct {
		args, environ []string
		file, want    string
	}{
		{args: []string{"--name", "n", "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer}, want: peer},
		{args: []string{"--initial-advertise-peer-urls=" + peer + "/", "-name=n"}, want: peer},
		{args: []string{"--listen-peer-urls", peer, "--name", "n"}, want: peer},
		{args: []string{"--listen-peer-urls", peer + ",http://127.0.0.1:2380", "--name", "n", "--initial-cluster="}, want: peer},
		{args: []string{"--listen-peer-urls", "http://0.0.0.0:2380", "--name", "n"}, want: "http://" + own + ":2380"},
		{args: []string{"--listen-peer-urls", "http://:2380", "--name", "n", "--initial-cluster", "n=http://0.0.0.0:2380"}, want: "http://" + own + ":2380"},
		{args: []string{"--listen-peer-urls", "http://127.0.0.1:0", "--name", "n"}, want: "http://localhost:2380 http://localhost:7001"},
		{args: []string{"-peer-addr", "10.0.0.5:2380", "-name", "n"}, want: peer},
		{environ: []string{"ETCD_INITIAL_ADVERTISE_PEER_URLS=" + peer, "ETCD_NAME=n", "ETCD_INITIAL_CLUSTER=,"}, want: peer},
		{file: "initial-cluster:\ninitial-advertise-peer-urls: " + peer + "\nname: n\n", want: peer},
		{file: "name: n\ninitial-cluster: []\nlisten-peer-urls: [ '', '" + peer + "/', ]\n", want: peer},
		{args: []string{"--name", "n", "--initial-cluster", "default=http://localhost:2380,default=http://localhost:7001"},
			want: "http://localhost:2380 http://localhost:7001"},

		// The list says where this member is.
		{args: []string{"--name", "n", "--listen-peer-urls", "http://0.0.0.0:2380", "--initial-cluster", "n=http://node1:2380"}, want: "http://node1:2380"},
		{args: []string{"--name", "n", "--listen-peer-urls", peer, "--initial-cluster", "n=http://node1:2380"}, want: "http://node1:2380"},
		{args: []string{"--name", "n", "--initial-cluster", "n=http://127.0.0.1:2380"}, want: "http://127.0.0.1:2380"},
		{args: []string{"--name", "n", "--initial-advertise-peer-urls", "http://0.0.0.0:2380", "--initial-cluster", "n=" + peer}, want: peer},
	} {
		args := c.args
		if c.file != "" {
			args = append(args, "--config-file", writeFile(t, c.file))
		}
		got := must(t, c.environ, args...)
		if err := got.CheckBootstrap(t.Context()); err != nil {
			t.Errorf("%q %q %q: %v", c.args, c.environ, c.file, err)
		}
		if cluster := fmt.Sprint(got.InitialCluster); cluster != "[{n ["+c.want+"]}]" || strings.Join(got.AdvertisePeer, " ") != c.want {
			t.Errorf("%q %q %q: %s, advertises %q, want %s", c.args, c.environ, c.file, cluster, got.AdvertisePeer, c.want)
		}
	}
}

// TestSpellingsOfClusters: lists that say the same make the same members, and so the same IDs.
func TestSpellingsOfClusters(t *testing.T) {
	const want = "a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,b=https://[fd00::2]:2380"
	for _, text := range []string{
		want, want + ",", ",," + want, "b=https://[fd00::2]:2380/,b=http://10.0.0.2:2380/,a=http://10.0.0.1:2380/",
		"a = http://10.0.0.1:2380 , b = HTTP://10.0.0.2:2380, b= https://fd00::2:2380",
		"a=http://10.0.0.1:2380\n  b=http://10.0.0.2:2380\r\n\tb=https://[fd00::2]:2380\r\n",
		"a=http://10.0.0.1:2380 b=http://10.0.0.2:2380  b=https://[fd00::2]:2380 ",
		`"a=http://10.0.0.1:2380","b=http://10.0.0.2:2380",'b="https://[fd00::2]:2380"'`,
		"a=http://10.0.0.1:2380,a=http://10.0.0.1:2380/,b=http://10.0.0.2:2380,\\\n b=https://[fd00::2]:2380",
		"a=10.0.0.1:2380,b=tcp://10.0.0.2:2380,b=https://[fd00::2]:2380",
	} {
		c := must(t, nil, "--name", "a", "--initial-cluster", text, "--initial-advertise-peer-urls", "http://10.0.0.1:2380")
		if got := printCluster(c.InitialCluster); got != want {
			t.Errorf("%q: %s", text, got)
		}
		if err := c.CheckBootstrap(t.Context()); err != nil {
			t.Errorf("%q: %v", text, err)
		}
	}
	c := must(t, nil, "--name", "my node", "--initial-cluster", "my node=http://Node1:2380/", "--listen-peer-urls", "http://10.0.0.1:2380")
	if got := printCluster(c.InitialCluster); got != "my node=http://Node1:2380" { // etcd makes IDs of the capital
		t.Errorf("got %s", got)
	}
}

// TestAdvertised: what clients are told without --advertise-client-urls, and instead of addresses that are none.
func TestAdvertised(t *testing.T) {
	own, device := ownAddress()
	warning := func(scheme, port string) string {
		return "clients are told to connect to " + scheme + "://" + net.JoinHostPort(own, port) + ", the address of " + device + ", "
	}
	for _, c := range []struct{ listen, advertise, want, warning string }{
		{"http://10.0.0.5:2379", "", "http://10.0.0.5:2379", ""},
		{"http://127.0.0.1:2379", "", "http://127.0.0.1:2379", ""},
		{"http://127.0.0.1:0", "", "http://127.0.0.1:0", ""},
		{"http://127.0.0.1:2379,http://10.0.0.5:2379/,", "", "http://10.0.0.5:2379", ""},
		{"http://localhost:2379,http://[::1]:2379", "", "http://[::1]:2379,http://localhost:2379", ""},
		{"http://127.0.0.1:2379,unix:///run/pando.sock", "", "http://127.0.0.1:2379", ""},
		{"unix:run/pando.sock", "", "unix://run/pando.sock", ""},
		{"http://0.0.0.0:2379", "", "http://" + own + ":2379", warning("http", "2379")},
		{"http://[::]:4001", "", "http://" + own + ":4001", warning("http", "4001")},
		{"http://:2379", "", "http://" + own + ":2379", warning("http", "2379")},
		{":2379", "", "http://" + own + ":2379", warning("http", "2379")},
		{"http://0.0.0.0:2379", "http://0.0.0.0:2379", "http://" + own + ":2379", warning("http", "2379")},
		{"", "http://[::]:80,http://b:80", "http://" + own + ":80,http://b:80", warning("http", "80")},
		{"http://0.0.0.0:2379", "http://node1:2379/", "http://node1:2379", ""},
		{"", "", defaultClientURLs, ""},
	} {
		got := must(t, nil, "--data-dir", "d", "--listen-client-urls", c.listen, "--advertise-client-urls", c.advertise)
		want := SplitList(c.want)
		slices.Sort(want)
		if !slices.Equal(got.AdvertiseClient, want) {
			t.Errorf("%+v: advertises %q", c, got.AdvertiseClient)
		}
		if said := warnings(got); !strings.Contains(said, c.warning) || strings.Count(said, "\n") > 0 || c.warning == "" && said != "" {
			t.Errorf("%+v: warns %q", c, said)
		}
	}
	addresses, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(addresses, func(a net.Addr) bool { return strings.HasPrefix(a.String(), own+"/") }) {
		t.Errorf("%s is none of this machine's addresses: %v", own, addresses)
	}
}

// TestSchemeOfAddresses: without one, a certificate for the port decides, for all lists of the port.
func TestSchemeOfAddresses(t *testing.T) {
	c := must(t, nil, "--listen-client-urls", "127.0.0.1:2379", "--cert-file", "c", "--key-file", "k",
		"--listen-peer-urls", "127.0.0.1:2380", "--initial-cluster", "default=127.0.0.1:2380")
	if c.ListenClient[0].URL != "https://127.0.0.1:2379" || c.AdvertiseClient[0] != "https://127.0.0.1:2379" || c.ListenPeer[0].URL != "http://127.0.0.1:2380" ||
		c.AdvertisePeer[0] != "http://127.0.0.1:2380" {
		t.Errorf("%v, %v, %v, %v", c.ListenClient, c.AdvertiseClient, c.ListenPeer, c.AdvertisePeer)
	}
}

// TestEmptyListsOfOthers: a template's empty --initial-cluster is no second way to find the members, nor is an empty --discovery.
func TestEmptyListsOfOthers(t *testing.T) {
	c := must(t, nil, "--initial-cluster", " ,", "--discovery", "http://d/v2/keys/t/", "--discovery-srv", "")
	if c.Token != "http://d/v2/keys/t" || c.Discovery.URL != c.Token {
		t.Errorf("token %q, discovery %q", c.Token, c.Discovery.URL)
	}
	must(t, nil, "--initial-cluster", "default=http://localhost:2380", "--discovery", "")
}

// TestMembersOnOneMachine: IDs are made of 0.0.0.0 where several members have it, as all of them have to make the same.
func TestMembersOnOneMachine(t *testing.T) {
	c := must(t, nil, "--data-dir", "d", "--name", "a", "--listen-peer-urls", "http://0.0.0.0:1", "--initial-cluster", "a=http://0.0.0.0:1,b=http://0.0.0.0:2")
	if got := printCluster(c.InitialCluster); got != "a=http://0.0.0.0:1,b=http://0.0.0.0:2" || c.AdvertisePeer[0] != "http://0.0.0.0:1" {
		t.Errorf("%s, %q", got, c.AdvertisePeer)
	}
	if !strings.Contains(warnings(c), "a=http://0.0.0.0:1: members on other machines cannot connect to that") {
		t.Errorf("warnings %q", warnings(c))
	}
}

func TestNoWarningNamesPortZero(t *testing.T) {
	got := warnings(must(t, nil, "--listen-client-urls=http://0.0.0.0:0"))
	if !strings.Contains(got, "told to connect") || strings.Contains(got, ":0,") {
		t.Error(got)
	}
}

func TestPeerURLsAreGiven(t *testing.T) {
	for flags, want := range map[string]bool{
		"":                                     false,
		"--listen-peer-urls http://10.0.0.1:1": false,
		"--initial-advertise-peer-urls http://0.0.0.0:1":                                  false,
		"--initial-advertise-peer-urls http://b:1,http://a:1":                             true,
		"--listen-peer-urls http://0.0.0.0:1 --initial-cluster a=http://a:1,b=http://b:1": true,
	} {
		if must(t, nil, strings.Fields("--data-dir d --name a "+flags)...).PeerURLsAreGiven() != want {
			t.Errorf("%q: want %t", flags, want)
		}
	}
}
