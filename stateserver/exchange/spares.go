package exchange

import "sync"

// spareStep is the difference between two sizes of spare buffers. Fewer values than this are cheap to allocate.
const spareStep = 32 << 10

// spares keeps the buffers for values that targets have given back, by size. New buffers must be cleared and often paged in,
// which costs more than copying the values into them.
type spares [32]sync.Pool

// take returns a buffer of the given length, with any content.
func (s *spares) take(length int) []byte {
	steps := (length + spareStep - 1) / spareStep
	if length < spareStep || steps >= len(s) {
		return make([]byte, length)
	}
	if spare, found := s[steps].Get().(*[]byte); found {
		return (*spare)[:length]
	}
	return make([]byte, length, steps*spareStep)
}

// giveBack keeps a buffer from take that nothing reads any more.
func (s *spares) giveBack(values []byte) {
	if steps := cap(values) / spareStep; steps > 0 && steps < len(s) {
		s[steps].Put(&values)
	}
}
