package kafka

import "sync"

// buffers holds pools of buffers that are no longer in use.
type buffers struct{ pool, places sync.Pool }

func (b *buffers) getPlaces() []place {
	if p, ok := b.places.Get().(*[]place); ok {
		return (*p)[:0]
	}
	return nil
}

// release returns the buffers of a batch to the pools.
func (b *buffers) release(done batch) {
	b.put(done.bytes)
	if cap(done.places) > 0 {
		b.places.Put(&done.places)
	}
}

func (b *buffers) get() []byte {
	if p, ok := b.pool.Get().(*[]byte); ok {
		return (*p)[:0]
	}
	return nil
}

func (b *buffers) put(buf []byte) {
	if cap(buf) > 0 {
		b.pool.Put(&buf)
	}
}
