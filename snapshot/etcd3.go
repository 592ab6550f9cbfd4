package snapshot

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// Between members, etcd 3 sends the payload of a snapshot inside a message, and the database after
// it without a length or a checksum.

// maxEtcd3Payload is the most that etcd 3 takes in such a message, in bytes.
const maxEtcd3Payload = 512 << 20

// ReceiveDatabase stores the bare database that belongs to a payload, durably but for its name. The
// caller verifies it.
func (r *Received) ReceiveDatabase(database io.Reader) error {
	name := DatabaseName(r.dir, r.Meta.Index)
	if err := save(r.fs, name, database); err != nil {
		return err
	}
	r.other = name
	return nil
}

// Unpack splits what OpenWhole returns into the verified payload and the bare database, of size bytes.
func Unpack(whole io.Reader) (payload []byte, database io.Reader, size int64, err error) {
	in := bufio.NewReader(whole)
	frame, err := frameSize(in)
	if err != nil {
		return nil, nil, 0, err
	}
	if frame > maxEtcd3Payload {
		return nil, nil, 0, fmt.Errorf("the v2 keys take %d bytes, and etcd takes %d at most", frame, maxEtcd3Payload)
	}
	file := make([]byte, frame+8) // and the length of the database
	if _, err := io.ReadFull(in, file); err != nil {
		return nil, nil, 0, errors.Join(errors.New("the snapshot has no database"), err)
	}
	at, err := parse(bytes.NewReader(file[:frame]), frame, nil)
	if err != nil {
		return nil, nil, 0, err
	}
	size = int64(binary.BigEndian.Uint64(file[frame:]))
	return file[at.start : at.start+at.len], io.LimitReader(in, size), size, nil
}
