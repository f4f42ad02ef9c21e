package fetch

const (
	// leastBytes is the number of bytes that a reader may always use, even if its node is short of memory.
	leastBytes = 1 << 20
	// batchCopies is the approximate number of copies that a node makes of the records of one poll.
	batchCopies = 3
)

// `fit` adjusts the reader's buffer sizes to the memory that the node can currently spare. The caller holds mu.
func (r *Reader) fit() {
	if r.memory == nil {
		return
	}
	wanted := int64(r.options.HeldBytes) + (1+batchCopies)*int64(r.options.MaxBytes)
	granted := r.memory.Fit(leastBytes, wanted)
	r.shrunk = 1 - float64(granted)/float64(wanted)
	// A broker sends an oversized batch regardless of the limits. The reader's owner is notified if the node has no memory for that
	// batch.
	_ = r.memory.Keep(max(int64(r.heldBytes)-granted, 0))
}

// `scaled` reduces a configured size to the number of bytes that the reader may currently use. The caller holds mu.
func (r *Reader) scaled(bytes int) int { return max(bytes-int(r.shrunk*float64(bytes)), 1) }

// answerBytes returns the size limit of one response. If memory is short, the limit is divided among the brokers. The caller holds
// mu.
func (r *Reader) answerBytes() int32 {
	if r.shrunk == 0 {
		return r.options.MaxBytes
	}
	leaders := map[int32]bool{}
	for _, p := range r.partitions {
		leaders[p.leader] = true
	}
	return int32(r.scaled(int(r.options.MaxBytes) / len(leaders)))
}

// pollBytes returns the number of bytes that a poll may append, up to maxBytes. If the reader is between record batches, pollBytes
// also releases the memory held for a large batch.
func (r *Reader) pollBytes(maxBytes int) int {
	if r.memory == nil {
		return maxBytes
	}
	if r.current == nil || r.current.records.left == 0 {
		r.unpack.shrink()
		if r.current != nil {
			r.current.records.data = nil
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.scaled(maxBytes)
}
