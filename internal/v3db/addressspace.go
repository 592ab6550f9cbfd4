package v3db

import (
	"syscall"

	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.uber.org/zap"
)

// bbolt maps the database into memory. When the file outgrows the map, writes wait for all reads, so
// the map is large from the start. It takes address space only, but that can be limited (ulimit -v,
// LimitAS=), and etcd's backend ends the process if a map fails.
const (
	largestMap  = 256 << 30
	smallestMap = 16 << 20
	// mapsAtOnce is how many maps have to fit: that of the database, that of its replacement during a
	// defragmentation or a snapshot from the leader, and as much again for the heap.
	mapsAtOnce = 3
)

// fitMap returns the size of the map, and a quota with which the file stays inside it.
func fitMap(quota int64, log *zap.Logger) (size uint64, fittingQuota int64) {
	wanted := max(backend.InitialMmapSize, min(3*uint64(min(quota, largestMap)), largestMap))
	if canMap(mapsAtOnce * wanted) {
		return wanted, quota
	}
	// bbolt rounds other sizes up.
	for size = largestMap; size > smallestMap && (size > wanted || !canMap(mapsAtOnce*size)); {
		size /= 2
	}
	if most := int64(size / 4 * 3); quota == 0 || quota > most {
		log.Warn("the address space is limited (ulimit -v), so the v3 API has a lower quota than --quota-backend-bytes",
			zap.Int64("quota", most))
		return size, most
	}
	return size, quota
}

// canMap reports whether the process has so many bytes of address space left, in one piece.
func canMap(size uint64) bool {
	probe, err := syscall.Mmap(-1, 0, int(size), syscall.PROT_NONE, syscall.MAP_ANON|syscall.MAP_PRIVATE|syscall.MAP_NORESERVE)
	return err == nil && syscall.Munmap(probe) == nil
}
