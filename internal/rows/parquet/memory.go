package parquet

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"github.com/holdfast-io/holdfast/internal/budget"
)

const (
	// leastHeap is the heap memory that the pages of a file may always use, however full the node is.
	leastHeap = 1 << 20
	// leastSegment is the minimum size of a temporary file.
	leastSegment = 8 << 20
)

// pageMemory holds the pages of one row group: in the heap while the budget has room, and beyond that in temporary files that are
// mapped into memory. The kernel can evict mapped pages, and such pages do not count towards any heap limit.
type pageMemory struct {
	budget  *budget.Buffer
	tempDir string

	inHeap   int64
	segments [][]byte
	free     []byte // of the last segment
}

// `allocate` returns n bytes, which must not be used after `release` is called.
func (m *pageMemory) allocate(n int) []byte {
	if wanted := m.inHeap + int64(n); m.budget.Fit(leastHeap, wanted) == wanted {
		m.inHeap = wanted
		return make([]byte, n)
	}
	m.budget.Fit(m.inHeap, m.inHeap)
	if n > len(m.free) {
		segment, err := mapTempFile(m.tempDir, max(n, leastSegment))
		if err != nil {
			panic(outage{fmt.Errorf("spill Parquet pages that do not fit into memory to disk: %w", err)})
		}
		m.segments, m.free = append(m.segments, segment), segment
	}
	b := m.free[:n:n]
	m.free = m.free[n:]
	return b
}

func (m *pageMemory) release() {
	for _, segment := range m.segments {
		_ = unix.Munmap(segment) // it fails only for memory that was not mapped
	}
	m.inHeap, m.segments, m.free = 0, nil, nil
	m.budget.Fit(0, 0)
}

// mapTempFile maps a new unnamed file into memory. The file is filled first, so that a full disk causes an error here instead of a
// signal later.
func mapTempFile(dir string, size int) ([]byte, error) {
	f, err := os.CreateTemp(dir, ".pages-")
	if err != nil {
		return nil, err
	}
	defer f.Close()
	err = os.Remove(f.Name())
	zeros := make([]byte, 256<<10)
	for left := size; left > 0 && err == nil; left -= len(zeros) {
		_, err = f.Write(zeros[:min(left, len(zeros))])
	}
	if err != nil {
		return nil, err
	}
	return unix.Mmap(int(f.Fd()), 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
}
