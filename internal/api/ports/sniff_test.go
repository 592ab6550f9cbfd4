package ports

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// client returns what a client sends. The steps are "ack", "ping", or the headers of a request.
func client(settings []http2.Setting, steps ...string) []byte {
	sent := bytes.NewBufferString(http2.ClientPreface)
	f := http2.NewFramer(sent, nil)
	f.WriteSettings(settings...)
	for _, step := range steps {
		switch step {
		case "ack":
			f.WriteSettingsAck()
		case "ping":
			f.WritePing(false, [8]byte{1})
		default:
			var block bytes.Buffer
			for header := range strings.FieldsSeq(step) {
				name, value, _ := strings.Cut(header, "=")
				hpack.NewEncoder(&block).WriteField(hpack.HeaderField{Name: name, Value: value})
			}
			f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block.Bytes(), EndHeaders: true})
		}
	}
	return sent.Bytes()
}

// sniffed returns the verdict, all that the server then reads, and what the client was sent.
func sniffed(sent []byte) (is bool, passed, answered []byte) {
	in, out := bytes.NewBuffer(sent), new(bytes.Buffer)
	is, replay := sniffGRPC(struct {
		io.Reader
		io.Writer
	}{in, out}, 100)
	return is, append(replay, in.Bytes()...), out.Bytes()
}

const call = "content-type=application/grpc user-agent=grpc-go/1.83"

func TestGRPC(t *testing.T) {
	general := []http2.Setting{{ID: http2.SettingEnablePush}}
	core := append(general, http2.Setting{ID: http2.SettingMaxConcurrentStreams})
	const get, proxied = "user-agent=node", call + " x-forwarded-for=10.0.0.1"
	for name, c := range map[string]struct {
		sent, passed []byte
		is           bool
		frames       int // sent to the client
	}{
		"Go":                   {client(nil, "ack", call), client(nil, call), true, 1},
		"C, after a pause":     {client(core, "ack", "ping", call), client(core, call), true, 2},
		"a general client":     {client(general, call, "ack"), client(general, call, "ack"), false, 0},
		"a proxy":              {client(nil, "ack", proxied), client(nil, proxied), false, 1},
		"Node.js":              {client(nil, get, call, "ack", "ack"), client(nil, get, call, "ack"), false, 1},
		"silent":               {client(nil, "ack"), client(nil), false, 1},
		"another protocol":     {[]byte("GET / HTTP/1.1\r\nHost: example\r\n\r\n"), []byte("GET / HTTP/1.1\r\nHost: example\r\n\r\n"), false, 0},
		"half of its settings": {client(core)[:36], client(core)[:36], false, 0},
	} {
		is, passed, answered := sniffed(c.sent)
		frames := 0
		for f := http2.NewFramer(nil, bytes.NewReader(answered)); ; frames++ {
			if _, err := f.ReadFrame(); err != nil {
				break
			}
		}
		if is != c.is || !bytes.Equal(passed, c.passed) || frames != c.frames {
			t.Errorf("%s: %t after %d frames, and the server reads %q", name, is, frames, passed)
		}
	}
}

// FuzzGRPC: whatever follows the settings, the server reads no more than the client has sent.
func FuzzGRPC(f *testing.F) {
	f.Add(client(nil, "ping", "ack", call)[len(client(nil)):])
	f.Fuzz(func(t *testing.T, rest []byte) {
		sent := append(client(nil), rest...)
		if _, passed, _ := sniffed(sent); len(passed) > len(sent) || !bytes.HasPrefix(passed, client(nil)) {
			t.Errorf("the server reads %q", passed)
		}
	})
}
