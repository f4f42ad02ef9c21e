package rocksdb

import (
	"sync/atomic"
	"time"
)

const (
	// A read that takes longer than diskRead has probably missed the operating system's cache.
	diskRead = 20 * time.Microsecond
	// After denseReads such reads in a row within one region of a table, the whole region is read ahead.
	denseReads, regionBytes = 3, 512 << 10
)

// readahead notices a batch that needs many blocks of one region of a table from the disk. One large read then costs far less than a
// small one for each block. Pebble's own readahead cannot tell the disk from the operating system's cache.
type readahead struct {
	// `run` is the number of the last region, times denseReads, plus the reads there that have not led to a readahead.
	run atomic.Int64
}

// note counts a read from the disk, and reports whether the region that begins at `start` should be read ahead. Concurrent calls may
// lose a count, which only delays the readahead.
func (r *readahead) note(offset int64) (start int64, isDue bool) {
	region, run, reads := offset/regionBytes, r.run.Load(), int64(1)
	if run/denseReads == region {
		reads += run % denseReads
	}
	r.run.Store(region*denseReads + reads%denseReads)
	return region * regionBytes, reads == denseReads
}
