// Package wal is the raft log on disk, in the format of etcd 2.3: etcd 2.3, 3.4 and 3.5 read what
// it writes, after every single write, and it reads what they wrote.
//
// # The way of a batch
//
//	wal.go       WAL, an open log, and what Append gets: a Batch; segment.go has its files
//	append.go    Append writes a batch and syncs it; cut goes on in a new segment
//	encode.go    the records of a batch, as bytes
//	batch.go     the preamble in front of them
//	prepare.go   the next segment, made in advance
//	full.go      what is done when there is no room
//	putback.go   removed segments are copied back
//	etcd35.go    a record that keeps etcd 3.5 from reading the log
//
// At the start, open.go finds the segments, replay.go puts their records together, scan.go reads them one by
// one (record.go, window.go), and torn.go tells a torn end from a damaged one. owner.go and etcd3.go look at a
// log without opening it, and committed.go reads a part of it beside the server. verify.go reads an open log
// again, to find damage before a start does.
// fingerprint.go finds an entry by which two members can compare their logs.
//
// # Format
//
// A log is a directory of segments named SSSSSSSSSSSSSSSS-IIIIIIIIIIIIIIII.wal: number of the segment and index of its
// first entry, in hex. A segment is a sequence of frames: eight bytes of length, little-endian, and a protobuf Record of
// type, crc and data. The crc of a record is the running CRC-32C of all data so far, across segments.
//
//	segment = header batch, batches, filler
//	header  = crc record, metadata, snapshot record (first segment) or hard state (later ones)
//	batch   = records that were written by one call of Append; the first one carries a preamble
//	filler  = a crc record that reaches to the end of the file, in an unknown field, and carries no data
//
// Segments have their final size, in zeros, before their first record: a background goroutine prepares the next one as
// N.tmp. A batch and the filler behind it are one write, over the filler of the batch before. etcd 2.3 does not know
// zeros as the end of a log, and the filler is what makes the file valid for it.
//
// # Torn or damaged
//
// After a crash the last batch may be there in part. It was never acknowledged, so it is cut. Anything else that cannot
// be read may have been acknowledged, and Look refuses with ErrDamaged. To tell the two apart, disks are taken to write
// sectors of 512 bytes as a whole: a sector of a torn batch is new or it is as before, which is zeros, or, for the
// first one, the filler. The preamble in the first record of a batch says how long the batch is and how many of its
// sectors are zeros by themselves, and has a checksum of the batch, which covers what etcd's crc leaves out. Thus:
//
//   - a batch with more sectors of zeros than its preamble says, without a filler, or beyond the end of the file, is torn;
//   - unless a whole batch lies behind it, which is not written before the one in front of it is durable;
//   - a batch that is complete but wrong is damaged, also if it is the last one.
//
// Neither a preamble nor a filler lies across two sectors, nor does a batch of only a state, which is not synced by itself and
// which the next batch overwrites: a batch is lengthened by up to 100 bytes for that.
//
// Records of etcd have no preamble. There a last record is torn if the file ends inside it or one of its sectors is zeros.
//
// # A full disk
//
// A segment has its room before it is used, so a full disk is noticed when the next one cannot be prepared. Writing goes
// on in the current one until it is full. But file systems that copy on write, and those where a copy of the log shares
// its blocks, need new room for each write. A reserve of 1 MiB and the room of the next segment are given up then, so that
// the batch under way can be written. Without room the batch is erased, Append returns ErrNoSpace, and the log is as before.
//
// # Removed segments
//
// Open segments outlive their names. CheckNames notices that, and PutBack copies them into the directory again.
//
// # Where a log ends
//
// When a log does not end with a filler, because etcd wrote it last or because a torn end was cut, Open begins a new
// segment before it returns. That is one rename, so a crash leaves the old end or the new segment.
package wal
