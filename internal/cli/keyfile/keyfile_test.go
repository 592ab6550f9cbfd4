package keyfile

import (
	"fmt"
	"strings"
	"testing"
)

// describe prints a file as "DIR: KEY=VALUE ...", with only those directories that have a TTL.
func describe(f *File) string {
	text := f.Dir + ":"
	for _, k := range f.Keys {
		if !k.Dir {
			text += " " + k.Name + "=" + k.Value
		} else if k.TTL > 0 {
			text += " " + k.Name + "/"
		}
		if k.TTL > 0 {
			text += fmt.Sprint("@", k.TTL)
		}
	}
	if f.Ignored != nil {
		text += fmt.Sprint(" without ", f.Ignored)
	}
	return text
}

var readable = map[string]string{
	// Answers of the API.
	`{"action":"get","node":{"key":"/a","value":"1","modifiedIndex":"4"}}`:                    "/a: /a=1",
	`{"action":"get","node":{"dir":true,"nodes":[{"key":"/a","value64":"/w=="}]}}`:            "/: /a=\xff",
	`{"action":"set","node":{"key":"/a","value":"1","nodes":null},"prevNode":null}`:           "/a: /a=1",
	`{"key":"/d","dir":true,"ttl":5,"nodes":[{"key":"/d/?","key64":"L2Qv/w==","value":"1"}]}`: "/d: /d/@5 /d/\xff=1",
	"# saved\n" + `{"action":"get","node":{"key":"/a","value":"1"}}`:                          "/a: /a=1",
	`{"action":"deploy","node":{"name":"x"}}`:                                                 "/: /action=deploy /node/name=x",
	`{"action":"get","node":{"name":"x"}}`:                                                    "/: /action=get /node/name=x",
	`{"header":{"title":"x"},"key":"k","value":1}`:                                            "/: /header/title=x /key=k /value=1",
	`{"action":"GET","node":{"key":"/a","value":"1","expiration":"soon","ttl":5}}`:            "/a: /a=1@5",

	// Lists.
	`[]`: "/:",
	`[{"key":"/d/a","value":8080},{"Key":"d/b/","Value":1.10,"ttl":"600"}]`:         "/d: /d/a=8080 /d/b=1.10@600",
	`[{"key":"/a","value":{"z":[1],"a":"<"},"ttl":"10m"},{"key":"/b","ttl":-1}]`:    `/: /a={"z":[1],"a":"<"}@600 /b=`,
	`[{"key":"/a","value":"1","expiration":"2001-01-01T00:00:00Z"}]`:                "/: /a=1@1",
	`[{"key":"/d/e/a","value":"1","level":2}]`:                                      "/d: /d/e/a=1",
	`[{"key":"/d","dir":true},{"key":"/d/a","value":1},{"key":"/d/a","value":"1"}]`: "/: /d/a=1",
	"{\"key\":\"/a\",\"value\":\"1\"}\n{\"key\":\"/b\",\"value\":\"2\"}\n":          "/: /a=1 /b=2",
	"- key: /a\n  value: x=1\n":                                                     "/: /a=x=1",
	`[{"key":"/a","value":"1","remarks":["x"]}]`:                                    "/: /a=1 without [remarks]",

	// What people add to JSON.
	"[\n{\"key\":\"/a\",\"value\":\",]\",},\n]":                      "/: /a=,]",
	"// note: x\n{\"u\":\"http://h/*x*/#\\\"\" /* y */} // z":        `/: /u=http://h/*x*/#"`,
	"{\u00a0\"a\":\u00a0\"\u00a0\",\"b\":\"\\ufffd\\ud83d\\ude00\"}": "/: /a=\u00a0 /b=\ufffd😀",
	"```json\n{\"a\":12345678901234567890.0}\n```\n":                 "/: /a=12345678901234567890.0",
	"\xff\xfe{\x00\"\x00\xe9\x00\"\x00:\x001\x00}\x00":               "/: /é=1",

	// YAML.
	"\ufeff---\n---\nv: [1.10, 2026-03-04]\r\nn: 010\r\n...\n": `/: /n=010 /v=[1.10,"2026-03-04"]`,
	"{a: 1, null: ~}":                              "/: /a=1 /null=",
	"a=b: c\n":                                     "/: /a=b=c",
	"```yaml\na: |+\n  x\ty\n```":                  "/: /a=x\ty\n",
	"a: &x {k: 1, l: 2}\nb: {<<: *x, k: 3}\n":      "/: /a/k=1 /a/l=2 /b/k=3 /b/l=2",
	"# pando export of \"/d\"\r\nb: !!binary AP/+": "/d: /d/b=\x00\xff\xfe",
	"# pando export of \"/d\"\ra: 1\r":             "/d: /d/a=1",

	// TOML.
	"d = 2026-03-04\nv = 1.10\nm = 0o755\nl = [0x10, 1_0.5]": "/: /d=2026-03-04 /l=[16,10.5] /m=0o755 /v=1.10",
	"[\"a b\".c] # x\nk = true":                              "/: /a b/c/k=true",
	"\"a:b\" = 'c: d'":                                       "/: /a:b=c: d",
}

func TestRead(t *testing.T) {
	for text, want := range readable {
		if f, err := Parse([]byte(text)); err != nil {
			t.Errorf("%q: %v", text, err)
		} else if got := describe(f); got != want {
			t.Errorf("%q:\ngot  %q\nwant %q", text, got, want)
		}
	}
}

var refused = map[string]string{
	"DB_HOST=db.example.com\n":         "read as TOML, and has to be JSON, YAML or TOML",
	"db.host=db.example.com\n":         "read as TOML",
	"\"key\",\"value\"\n\"a\",\"1\"\n": "read as YAML",
	"{key,value}":                      "read as JSON",
	"\n# nothing\n":                    "nothing in it",
	"just words":                       "line 1: there should be names with values",
	"{\n\"a\":\"\xe9\"}":               "line 2: this is not UTF-8",
	"a\x00:\x00 \x001\x00":             "line 1: this is not UTF-8",
	"\xff\xfea\x00\n\x00\x00\xd8a\x00": "line 2: this is not UTF-8",

	`{"a":1}, "b":2}`:           "line 1: text follows",
	"{\"a\":1}\n{\"b\":2}":      "line 2: text follows",
	"{\"a\":1,\n\"b\":\n":       "line 2: unexpected end",
	"[\n{\"key\":\"/a\"}\n{}]":  "line 3: invalid character",
	"[,]":                       "line 1: invalid character",
	"{\"a\":1,\n\"a\":2}":       `line 2: "a" is given twice (line 1)`,
	"{\"a\":\n\"\\ud83d\"}\n{}": `line 2: a \u escape is half of a surrogate pair`,
	"{\na:1}":                   "line 2: invalid character 'a' looking for beginning of object key",
	`{"a":"\ud83d"}`:            "surrogate",
	"{\n“a”: 1}":                "line 2: there is a typographic quotation mark",

	`{"header":{"cluster_id":1,"revision":2},"kvs":[]}`:    "v3 API",
	`{"errorCode":100,"message":"Key not found"}`:          "100: Key not found",
	`{"action":"delete","node":{"key":"/a"}}`:              "gone",
	`{"action":"get","node":{"key":"/a"},"more":1}`:        `no field "more"`,
	`{"action":"get","node":{"key":"/a","nodes":{"b":1}}}`: `"nodes" should be a list`,
	`{"key":"/a","dir":true,"nodes":[{"key":"/b"}]}`:       "not below it",
	"[\n" + `{"key":"/a","val":"1"}]`:                      `line 2: unknown field "val"`,
	`[{"key":"/a","value":"1","ttl_seconds":5}]`:           `unknown field "ttl_seconds"`,
	`[{"value":"1"}]`:             "has no key",
	`["a"]`:                       "should look like",
	`[{"key":"/a","ttl":"soon"}]`: `"ttl" cannot be "soon"`,
	`[{"key":"/a","ttl":1e30}]`:   `"ttl" cannot be`,
	`[{"key":"/a","value":"1","value64":"MQ=="}]`:         "both",
	`[{"key":"/a","value":"1","Value":"2"}]`:              "twice",
	`[{"key":"/a","value":"1","dir":true}]`:               "both a directory",
	`[{"key":"/a","value":"1"},` + "\n" + `{"key":"a/"}]`: `line 2: "/a" is given twice (line 1)`,
	`[{"key":"/","value":"1"}]`:                           "/ is a directory",
	`{"a":"1","a-":"","a/b/c":"2"}`:                       `"/a" cannot be both the directory of "/a/b/c"`,
	`{"a":{"b":1},"a/b":2}`:                               `"/a/b" is given twice`,
	`{"a":{"..":{"b":1}}}`:                                `".." in /a`,

	"a: 1\n---\nb: 2":            "line 2: a second document",
	"a:\n  b: 1\n  c: 2\n\td: 3": "line 4: there is a tab",
	"a:\n\u00a0\u00a0b: 1":       "line 2: the name",
	"a:\n  b:\u00a01":            "line 2: there is a no-break space",
	"a: 1\nb:\u00a01\nc: 2":      "line 2: there is a no-break space",
	"a: 1\n```\nSee above.":      "line 2: there is a fence of Markdown",
	"a: b: c":                    "line 1: ",
	"a: 1\n'a': 2":               `line 2: "a" is given twice`,
	"a: !secret x":               "line 1: the tag !secret",
	"a: {{ x }}":                 "template",
	"a: 1\nb: *.example":         "line 2: ",
	"a: 1\nb: *x":                "line 2: there is a * ",
	"a: 1\nb: \x1b":              "line 2: there is an invisible",
	"a: &x [*x]":                 "contains itself",
	"a: {<<: 1}":                 "merges only mappings",
	"a: !!binary '*'":            "not base64",

	"a = 1\nb = \u00a02": "line 2: there is a no-break space",
	"[a]\nb = 1\nb = 2":  "line 3",
}

func TestRefused(t *testing.T) {
	for text, want := range refused {
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestAliasesAreBounded(t *testing.T) {
	text := "a0: &a0 [x, x]\n"
	for i := 1; i < 40; i++ {
		text += fmt.Sprintf("a%d: &a%d [*a%d, *a%[3]d]\n", i, i, i-1)
	}
	large := "a: &a '" + strings.Repeat("x", 1<<20) + "'\nb: [" + strings.Repeat("*a, ", 300) + "]\n"
	for _, text := range []string{text, large} {
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), "aliases repeat") {
			t.Error(err)
		}
	}
}

// FuzzParse: no file causes a panic, and what is read has whole, sorted keys.
func FuzzParse(f *testing.F) {
	for _, texts := range []map[string]string{readable, refused} {
		for text := range texts {
			f.Add([]byte(text))
		}
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		file, err := Parse(text)
		if err != nil {
			return
		}
		last := ""
		for _, k := range file.Keys {
			if k.Name <= last || k.Name != file.Dir && Above(file.Dir, k.Name) != file.Dir {
				t.Fatalf("%q after %q, in %q", k.Name, last, file.Dir)
			}
			last = k.Name
		}
	})
}
