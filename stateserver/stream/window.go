package stream

// `window` counts the frames with a seq that the client considers in flight: those after the seq of the last FlushAck. One answer
// can acknowledge many frames, since a duplicate frame is answered with the last applied seq. The window therefore follows the
// acknowledged seq, not the number of answers.
type window struct {
	acked uint64 // the last seq acknowledged to the client, or the seq that the attempt started with
	sizes []int  // the sizes of the later frames, in seq order
	bytes int
}

// count returns the number of frames in flight.
func (w *window) count() int { return len(w.sizes) }

// add records the next frame.
func (w *window) add(size int) {
	w.sizes = append(w.sizes, size)
	w.bytes += size
}

// ackThrough releases every frame up to and including `seq`.
func (w *window) ackThrough(seq uint64) {
	for w.acked < seq && len(w.sizes) > 0 {
		w.bytes -= w.sizes[0]
		w.sizes = w.sizes[1:]
		w.acked++
	}
}
