package raft

import (
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

func entries(from, n uint64, size int) []*raftpb.Entry {
	es := make([]*raftpb.Entry, n)
	for i := range es {
		es[i] = &raftpb.Entry{Index: proto.Uint64(from + uint64(i)), Term: proto.Uint64(1), Data: make([]byte, size)}
	}
	return es
}

func TestLogInMemoryIsBoundedByCount(t *testing.T) {
	s := newLogStorage(Config{})
	for i := uint64(0); i < 100; i++ {
		if err := s.append(entries(1+i*1000, 1000, 10)); err != nil {
			t.Fatal(err)
		}
		if _, err := s.compact((i + 1) * 1000); err != nil {
			t.Fatal(err)
		}
		first, _ := s.FirstIndex()
		last, _ := s.LastIndex()
		if held := last - first + 1; held > 2*keepEntries {
			t.Fatalf("%d entries are held", held)
		} else if want := int(held) * 10; s.bytes != want {
			t.Fatalf("%d bytes are counted for %d", s.bytes, want)
		}
		if last >= keepEntries && last-first+1 < keepEntries {
			t.Fatalf("only %d entries are kept for lagging followers", last-first+1)
		}
	}
}

func TestLogInMemoryIsBoundedByBytes(t *testing.T) {
	s := newLogStorage(Config{})
	for i := uint64(1); i <= 64; i++ {
		if err := s.append(entries(i, 1, 8<<20)); err != nil {
			t.Fatal(err)
		}
		if _, err := s.compact(i); err != nil {
			t.Fatal(err)
		}
		if s.bytes > keepBytes/4*5 {
			t.Fatalf("%d MiB are held", s.bytes>>20)
		}
	}
}

func TestPinnedLogGivesWayToTheStateByHalfAtMost(t *testing.T) {
	const size, usual = 1 << 20, 16
	for quarters, want := range map[int64]uint64{4: usual, 3: usual / 4 * 3, 1: usual / 2} {
		s := newLogStorage(Config{
			logMemory: size, keepPinned: usual * size,
			ForHistory: func(bytes int64) int64 { return bytes / 4 * quarters },
		})
		s.pinned = 1
		var last uint64
		for s.pinned > 0 {
			last++
			if err := s.append(entries(last, 1, size)); err != nil {
				t.Fatal(err)
			}
			if _, err := s.compact(last); err != nil {
				t.Fatal(err)
			}
		}
		if kept := last - 1; kept != want { // the snapshot has the pinned entry itself
			t.Errorf("with %d quarters left by the state, the pin ends at %d MiB, want %d", quarters, kept, want)
		}
	}
}

// The log has fewer than keepEntries entries, and is as large as it gets when the transfer begins.
func TestEntriesBeforeThePinLeaveItsRoomFree(t *testing.T) {
	const size, memory = 64 << 10, 160 // in entries
	const pin = memory / 2
	s := newLogStorage(Config{logMemory: memory * size, ForHistory: func(bytes int64) int64 { return bytes / 4 }})
	for last := uint64(1); last < pin+memory; last++ {
		if err := s.append(entries(last, 1, size)); err != nil {
			t.Fatal(err)
		}
		if last == pin {
			s.pinned = pin
		}
		lost, err := s.compact(last)
		if err != nil {
			t.Fatal(err)
		}
		if lost {
			t.Fatalf("the pin ends after %d entries, want %d", last-pin, memory)
		}
	}
	if first, _ := s.FirstIndex(); first != pin+1 {
		t.Errorf("the log begins at %d, want %d", first, pin+1)
	}
}

func TestLogInMemoryGivesWayToTheState(t *testing.T) {
	const size, usual = 1 << 20, 16
	s := newLogStorage(Config{logMemory: 2 * usual * size, ForHistory: func(int64) int64 { return 0 }})
	for i := uint64(1); i <= 2*usual; i++ {
		if err := s.append(entries(i, 1, size)); err != nil {
			t.Fatal(err)
		}
		if _, err := s.compact(i); err != nil {
			t.Fatal(err)
		}
	}
	if held := s.bytes / size; held < usual/2-1 || held > usual/2/4*5 {
		t.Errorf("%d MiB are held, want about half of %d", held, usual)
	}
}

func TestOnlyMemberKeepsLittleOnceJoinersNeedASnapshot(t *testing.T) {
	const size, applied, unapplied = 1 << 10, 1000, 600
	s := newLogStorage(Config{})
	if err := s.append(entries(1, applied+unapplied, size)); err != nil {
		t.Fatal(err)
	}
	for _, want := range []int{(applied + unapplied) * size, keepAlone + unapplied*size} {
		if err := s.compactAlone(applied); err != nil || s.bytes != want {
			t.Fatalf("%d bytes are held, want %d: %v", s.bytes, want, err)
		}
		if err := s.dropFirstEntry(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestLogInMemoryCountsWhatIsOverwritten(t *testing.T) {
	s := newLogStorage(Config{})
	for _, es := range [][]*raftpb.Entry{entries(1, 10, 100), entries(6, 2, 1)} {
		if err := s.append(es); err != nil {
			t.Fatal(err)
		}
	}
	if want := 5*100 + 2; s.bytes != want {
		t.Errorf("%d bytes are counted, want %d", s.bytes, want)
	}
}
