package ports

import (
	"bytes"
	"encoding/binary"
	"io"
	"strings"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// This file finds out whether an HTTP/2 connection will carry nothing but gRPC.
//
// gRPC's own transport costs a fraction of net/http's, but answers everything else with 415. A
// proxy may send both kinds of request on one connection, so a first call of gRPC proves nothing.
// A connection counts as gRPC only if a gRPC library is at its other end, which takes three signs:
// its settings, the headers of its first request, and no header that a proxy adds. A doubt costs
// only speed: net/http serves gRPC too.
//
// Clients send no request before they have the server's settings. So the package sends some, and
// hides their acknowledgement from the server that gets the connection.

const (
	frameHead = 9
	// maxFrame and headerTable are what RFC 9113 allows before settings say otherwise.
	maxFrame    = 16 << 10
	headerTable = 4 << 10
	// maxRead bounds what is kept. It has room for the data that a client may send at first.
	maxRead = 128 << 10
	// noPriorities (RFC 9218) must not change after the first settings, and net/http sends it.
	noPriorities http2.SettingID = 9
)

// sniffGRPC reads the beginning of a connection, which the caller has given a deadline. The server that
// gets the connection has to read replay first, and has to allow so many streams. After an error,
// and if the client says nothing, the connection is not gRPC: net/http decides what to do.
func sniffGRPC(conn io.ReadWriter, streams uint32) (is bool, replay []byte) {
	s := &sniffer{conn: conn, out: http2.NewFramer(conn, nil)}
	if !s.take(len(http2.ClientPreface)) || string(s.read) != http2.ClientPreface {
		return false, s.read
	}
	first, ok := s.next()
	if !ok || first.kind != http2.FrameSettings || !mayBeLibrary(first.payload) {
		return false, s.read
	}
	err := s.out.WriteSettings(
		http2.Setting{ID: http2.SettingMaxConcurrentStreams, Val: streams}, http2.Setting{ID: noPriorities, Val: 1})
	if err != nil {
		return false, s.read
	}
	is = s.firstRequest()
	return is, s.read
}

type sniffer struct {
	conn io.Reader
	out  *http2.Framer
	read []byte
}

type frame struct {
	kind    http2.FrameType
	flags   http2.Flags
	payload []byte
}

// take reads n more bytes.
func (s *sniffer) take(n int) bool {
	b := bytes.NewBuffer(s.read)
	_, err := io.CopyN(b, s.conn, int64(n))
	s.read = b.Bytes()
	return err == nil
}

// next reads a frame.
func (s *sniffer) next() (f frame, ok bool) {
	at := len(s.read)
	if at > maxRead || !s.take(frameHead) {
		return f, false
	}
	length := int(binary.BigEndian.Uint32(s.read[at:]) >> 8)
	if length > maxFrame || !s.take(length) {
		return f, false
	}
	return frame{http2.FrameType(s.read[at+3]), http2.Flags(s.read[at+4]), s.read[at+frameHead:]}, true
}

// drop hides the last frame from the server.
func (s *sniffer) drop(f frame) { s.read = s.read[:len(s.read)-frameHead-len(f.payload)] }

// firstRequest reports whether the first request is a library's call. If it is not, it reads on to
// the acknowledgement, which net/http would take for an error. gRPC ignores it.
func (s *sniffer) firstRequest() bool {
	for asked, acknowledged := false, false; !asked || !acknowledged; {
		f, ok := s.next()
		switch {
		case !ok, f.kind == http2.FrameGoAway:
			return false
		case f.kind == http2.FrameSettings && f.flags.Has(http2.FlagSettingsAck) && !acknowledged:
			acknowledged = true
			s.drop(f)
		case f.kind == http2.FramePing && f.flags == 0 && len(f.payload) == 8: // an idle client's
			if s.out.WritePing(true, [8]byte(f.payload)) != nil {
				return false
			}
			s.drop(f)
		case f.kind == http2.FrameHeaders && !asked:
			if asked = true; isLibraryCall(s.read[len(s.read)-frameHead-len(f.payload):]) {
				return true
			}
		}
	}
	return false
}

// mayBeLibrary judges a client's first settings. General clients and proxies switch pushes off. The
// libraries of gRPC either do not mention them (Go, Node.js), or also allow no streams (C, Java).
func mayBeLibrary(settings []byte) bool {
	const settingBytes = 6
	var mentionsPush, noStreams bool
	for ; len(settings) >= settingBytes; settings = settings[settingBytes:] {
		id, value := http2.SettingID(binary.BigEndian.Uint16(settings)), binary.BigEndian.Uint32(settings[2:])
		mentionsPush = mentionsPush || id == http2.SettingEnablePush
		noStreams = noStreams || id == http2.SettingMaxConcurrentStreams && value == 0
	}
	return !mentionsPush || noStreams
}

// isLibraryCall judges the first frame of headers.
func isLibraryCall(encoded []byte) bool {
	in := http2.NewFramer(nil, bytes.NewReader(encoded))
	in.ReadMetaHeaders, in.MaxHeaderListSize = hpack.NewDecoder(headerTable, nil), maxRead
	f, err := in.ReadFrame()
	headers, ok := f.(*http2.MetaHeadersFrame)
	if err != nil || !ok {
		return false
	}
	var typed, named bool
	for _, h := range headers.Fields {
		switch {
		case h.Name == "content-type":
			typed = h.Value == "application/grpc" || strings.HasPrefix(h.Value, "application/grpc+")
		case h.Name == "user-agent":
			named = strings.Contains(h.Value, "grpc-")
		case h.Name == "via", h.Name == "forwarded", strings.HasPrefix(h.Name, "x-forwarded-"):
			return false
		}
	}
	return typed && named
}
