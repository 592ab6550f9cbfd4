package rules

import "testing"

// The values are those of 1.2.0, whose members compare them with this version's.
func TestDigestStays(t *testing.T) {
	for want, r := range map[string]Request{
		"82711b0f0e1b0cc1284c4cb042694c3173115ce602da88f5fa12d7c437aa30a2": {},
		"11ab935eeec1bcca9a71dfa15be23a3438d7176b893b8111e8fcdd0c7e673de5": {
			PeerURLs: []string{}, Destination: []string{}, Secret: []byte{}, Voting: true,
		},
		"eb0da64ccfdae98acf3285d59cbd5f0775210b046e78f26f12716c720ab3eb15": {
			Cluster: 0xc1, Mark: "MARK", Old: 2, New: 1 << 63, Name: "zürich \"1\"\n", Empty: true,
			PeerURLs:    []string{"https://a:2380", "https://[::1]:2380"},
			Destination: []string{"https://b:2380"}, Secret: []byte{0, 1, 0xff},
		},
	} {
		if got := r.Digest(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
