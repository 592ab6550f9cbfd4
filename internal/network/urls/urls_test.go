package urls

import (
	"errors"
	"slices"
	"testing"
)

var clients = Place{Scheme: "http", Port: "2379"}

// TestSpellings: one URL, whatever the spelling; and the bytes of which etcd makes its IDs stay.
func TestSpellings(t *testing.T) {
	for want, spellings := range map[string][]string{
		"http://127.0.0.1:2379": {"http://127.0.0.1:2379", "http://127.0.0.1:2379/", "HTTP://127.0.0.1:2379//", "127.0.0.1:2379", "127.0.0.1:2379/",
			"//127.0.0.1:2379", "tcp://127.0.0.1:2379", "http:/127.0.0.1:2379", "http//127.0.0.1:2379", "http:127.0.0.1:2379", "http:///127.0.0.1:2379"},
		"https://Node1.Example:2380": {"https://Node1.Example:2380", "Https://Node1.Example:2380/"},
		"http://[::1]:2379":          {"http://[::1]:2379/", "http://::1:2379", "::1:2379", "[::1]:2379"},
		"http://[fd00::5]:2379":      {"http://fd00::5:2379", "fd00::5:2379/"},
		"http://[::]:2379":           {"http://[::]:2379", "http://:::2379"},
		"http://:2379":               {"http://:2379", ":2379"},
		"http://[fe80::1%25eth0]:1":  {"http://[fe80::1%25eth0]:1", "http://[fe80::1%eth0]:1", "fe80::1%eth0:1"},
		"http://httpd:80":            {"httpd:80"},
	} {
		for _, text := range spellings {
			if got, err := clients.Parse(text); got != want || err != nil {
				t.Errorf("%s: %s, %v, want %s", text, got, err, want)
			}
		}
	}
}

// TestAdvice: what cannot be used is refused in etcd's words, and comes with the URL that was meant.
func TestAdvice(t *testing.T) {
	const scheme, port, path = "URL scheme must be http or https: ", `URL address does not have the form "host:port": `, "URL must not contain a path: "
	for text, want := range map[string]Error{
		"http://127.0.0.1":              {port, "http://127.0.0.1:2379"},
		"https://node1/":                {port, "https://node1:2379"},
		"localhost":                     {port, "http://localhost:2379"},
		"2379":                          {port, "http://127.0.0.1:2379"},
		"http://":                       {port, "http://127.0.0.1:2379"},
		"http://::1":                    {port, "http://[::1]:2379"},
		"http://fd00::a/":               {port, "http://[fd00::a]:2379"},
		"http://127.0.0.1:":             {port, "http://127.0.0.1:2379"},
		"unix://localhost:2379":         {scheme, "http://localhost:2379"},
		"unix:///run/etcd.sock":         {scheme, "http://127.0.0.1:2379"},
		"unixs://127.0.0.1:1":           {scheme, "https://127.0.0.1:1"},
		"ftp://a":                       {scheme, "http://a:2379"},
		"https:://a:1":                  {scheme, "https://a:1"},
		"http://127.0.0.1:2379/v2/keys": {path, "http://127.0.0.1:2379"},
		"http://a:70000":                {"URL port must not be above 65535: ", ""},
	} {
		_, err := clients.Parse(text)
		var got *Error
		if !errors.As(err, &got) || got.text != want.text+text || got.Right != want.Right {
			t.Errorf("%s: %+v, want %+v", text, err, want)
		}
	}
	for _, text := range []string{"127.0.0.1:2379", "tcp://127.0.0.1:2379", "unix://a:1", "http://a"} {
		_, err := Place{}.Parse(text)
		var got *Error
		if !errors.As(err, &got) || got.Right != "" {
			t.Errorf("%s, where nothing is known of the place: %+v", text, err)
		}
	}
}

func TestLists(t *testing.T) {
	for _, texts := range [][]string{
		{"http://b:1", "http://a:1"}, {"http://a:1 http://b:1/"}, {"", "http://a:1/", "http://b:1", "a:1", " "}, {" http://a :1 ", "http:// b:1\t"}, {"a:1\tb:1"},
	} {
		if got, err := clients.ParseList(texts); err != nil || !slices.Equal(got, []string{"http://a:1", "http://b:1"}) {
			t.Errorf("%q: %q, %v", texts, got, err)
		}
	}
	for _, texts := range [][]string{nil, {""}, {"http://a:1", "http://b"}, {"http://a:1 b"}} {
		if got, err := clients.ParseList(texts); err == nil {
			t.Errorf("%q: %q", texts, got)
		}
	}
}

// FuzzParse: the spelling that comes back is the one that is made of it again, or members would not agree.
func FuzzParse(f *testing.F) {
	for _, text := range []string{"http://a:1/", "[::1]:2", "http://::1:3", "fe80::1%eth0:1", "http://u:p@a:1?q#f", "http:a:1", "http://[::ffff:1.2.3.4]:1",
		"http://[::1%é]:2379"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		once, err := clients.Parse(text)
		if err != nil {
			return
		}
		if twice, err := clients.Parse(once); twice != once || err != nil {
			t.Errorf("%q is %q, and that is %q, %v", text, once, twice, err)
		}
	})
}
