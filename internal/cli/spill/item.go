package spill

import (
	"encoding/binary"
	"time"

	"pando/client"
)

// Item is a node without those below it, and what the caller notes about it.
type Item struct {
	*client.Node
	Other  *client.Node // may be nil
	Number int
	Flag   bool
}

func (it Item) encode() []byte {
	data := make([]byte, 0, len(it.Key)+len(it.Value)+32)
	data = append(binary.AppendUvarint(data, uint64(it.Number)), bit(it.Flag))
	for _, n := range []*client.Node{it.Node, it.Other} {
		if n == nil {
			break
		}
		var end []byte
		if n.Expiration != nil {
			end = n.Expiration.AppendFormat(nil, time.RFC3339Nano)
		}
		data = append(appendText(appendText(data, n.Key), n.Value), bit(n.Dir))
		for _, number := range []uint64{n.CreatedIndex, n.ModifiedIndex, uint64(n.TTL), uint64(n.Lease)} {
			data = binary.AppendUvarint(data, number)
		}
		data = appendText(data, end)
	}
	return data
}

func bit(set bool) byte {
	if set {
		return 1
	}
	return 0
}

// decode reads what this process has encoded.
func decode(data []byte) Item {
	number := func() uint64 {
		n, size := binary.Uvarint(data)
		data = data[size:]
		return n
	}
	text := func() (s string) {
		size := number()
		s, data = string(data[:size]), data[size:]
		return s
	}
	node := func() *client.Node {
		if len(data) == 0 {
			return nil
		}
		n := &client.Node{
			Key: text(), Value: text(), Dir: number() == 1,
			CreatedIndex: number(), ModifiedIndex: number(), TTL: int64(number()), Lease: int64(number()),
		}
		if written := text(); written != "" {
			end, _ := time.Parse(time.RFC3339Nano, written)
			n.Expiration = &end
		}
		return n
	}
	return Item{Number: int(number()), Flag: number() == 1, Node: node(), Other: node()}
}
