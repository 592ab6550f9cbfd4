package share

import (
	"encoding/binary"
	"errors"

	"pando/store"
)

// The method and values of commands that stand in a record, and in the log.
const (
	valueShare   = "share"
	valueUnshare = "unshare"
	valueExpire  = "expire"
)

// FromV3 does on the v2 side what a v3 transaction did: deletions come before what is put. expired says that it ended a lease.
// The record is nil if nothing was shared.
func (s *Sharing) FromV3(index, term uint64, writes []Write, expired bool) (record []byte) {
	do := func(c store.Command) {
		record = appendCommand(record, c)
		s.carryOut(index, term, c)
	}
	for _, w := range writes {
		if _, shared := s.of(w.Key); shared && w.Delete {
			c := store.Command{Method: store.MethodDelete, Path: inKeys(w.Key)}
			if expired {
				c = store.Command{Method: store.MethodPando, Path: inKeys(w.Key), Val: valueExpire}
			}
			do(c)
		}
	}
	for _, w := range writes {
		if _, shared := s.of(w.Key); shared && !w.Delete {
			s.put(w, do)
		}
	}
	return record
}

// put writes a file. An empty directory gives way.
func (s *Sharing) put(w Write, do func(store.Command)) {
	root, _ := s.store.Applied()
	if n, reached := root.Lookup(inKeys(w.Key)); reached == len(inKeys(w.Key)) && n.Dir() {
		do(store.Command{Method: store.MethodDelete, Path: inKeys(w.Key), Dir: true, Recursive: true})
	}
	do(store.Command{Method: store.MethodPut, Path: inKeys(w.Key), Val: w.Value})
}

// carryOut does what stands in a record.
func (s *Sharing) carryOut(index, term uint64, c store.Command) {
	switch {
	case c.Method != store.MethodPando:
		s.store.Apply(index, term, c)
	case c.Val == valueExpire:
		s.store.Expire(c.Path)
	case c.Val == valueShare:
		s.store.SetShares(withDir(s.store.Shares(), c.Path))
	}
}

// appendCommand adds a command to a record.
func appendCommand(record []byte, c store.Command) []byte {
	text := c.Marshal()
	return append(binary.AppendUvarint(record, uint64(len(text))), text...)
}

var errRecord = errors.New("the record of what an entry did to shared directories is damaged")

// Again does on the v2 side what the record of an entry says.
func (s *Sharing) Again(index, term uint64, record []byte) error {
	for len(record) > 0 {
		size, n := binary.Uvarint(record)
		if n <= 0 || size > uint64(len(record)-n) {
			return errRecord
		}
		c, err := store.Unmarshal(record[n:][:size])
		if err != nil {
			return errors.Join(errRecord, err)
		}
		s.carryOut(index, term, c)
		record = record[n+int(size):]
	}
	return nil
}
