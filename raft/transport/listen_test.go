package transport

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"runtime"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

func withLength(length int, data []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(nil, uint32(length)), data...)
}

func TestMemoryOfAMessage(t *testing.T) {
	const fits = listenBuffer - 4
	one := marshal(t, &raftpb.Message{Entries: []*raftpb.Entry{{Data: make([]byte, fits-10)}}})
	for name, c := range map[string]struct {
		stream  []byte
		refused bool
		most    uint64 // bytes that are allocated
	}{
		"one large entry":           {withLength(len(one), one), false, 2 * fits},
		"only empty entries":        {withLength(fits, bytes.Repeat([]byte("\x3a\x00"), fits/2)), false, 80 * fits},
		"an entry announces 1 GiB":  {withLength(8, []byte("\x3a\x06\x22\x80\x80\x80\x80\x04")), true, fits},
		"a message that is cut off": {withLength(maxMessage, []byte("\x3a\x00")), true, fits},
		"a message above the limit": {withLength(maxMessage+1, make([]byte, 1<<20)), true, fits},
	} {
		const runs = 50 // so that other goroutines' allocations do not count
		in := bufio.NewReaderSize(nil, listenBuffer)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for range runs {
			in.Reset(bytes.NewReader(c.stream))
			if _, err := readNext(in); (err != nil) != c.refused {
				t.Fatalf("%s: the error is %v", name, err)
			}
		}
		runtime.ReadMemStats(&after)
		if took := (after.TotalAlloc - before.TotalAlloc) / runs; took > c.most {
			t.Errorf("%s: took %d bytes, want at most %d", name, took, c.most)
		}
	}
}

func TestMessageOutlivesTheBuffer(t *testing.T) {
	want := &raftpb.Message{Entries: []*raftpb.Entry{{Data: []byte("a value")}}}
	data := marshal(t, want)
	in := bufio.NewReaderSize(bytes.NewReader(withLength(len(data), data)), listenBuffer)
	buffer, _ := in.Peek(4 + len(data))
	got, err := readNext(in)
	clear(buffer)
	if err != nil || !proto.Equal(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
}
