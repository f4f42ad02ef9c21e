package textfile

import (
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/internal/rows"
)

const (
	// largestBuffer is the size of a buffer that holds the largest record and its line end.
	largestBuffer = rows.MaxRecord + len("\r\n")
	// spareLife is how long the spare buffer waits for another reader.
	spareLife = 3 * time.Second
)

// spare passes one buffer of the largest size from reader to reader. A new buffer for each record would fragment the heap, and
// RLIMIT_DATA also counts the gaps. A sync.Pool would not help: it keeps a buffer for each core, and drops them when memory is short.
var spare struct {
	mu     sync.Mutex
	buffer []byte
	expiry *time.Timer
}

// newBuffer returns a buffer with arbitrary contents.
func newBuffer(size int) []byte {
	if size == largestBuffer {
		if buffer := takeSpare(); buffer != nil {
			return buffer
		}
	}
	return make([]byte, size)
}

func takeSpare() []byte {
	spare.mu.Lock()
	defer spare.mu.Unlock()
	buffer := spare.buffer
	spare.buffer = nil
	return buffer
}

// releaseBuffer takes a buffer to which nothing refers any more.
func releaseBuffer(buffer []byte) {
	if len(buffer) != largestBuffer {
		return
	}
	spare.mu.Lock()
	defer spare.mu.Unlock()
	if spare.expiry != nil {
		spare.expiry.Stop()
	}
	spare.buffer = buffer
	spare.expiry = time.AfterFunc(spareLife, func() { takeSpare() })
}
