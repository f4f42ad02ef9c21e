package kafka

import "sync"

// buffers are used again once nobody has them in hand.
type buffers struct{ pool, places sync.Pool }

func (b *buffers) getPlaces() []place {
	if p, ok := b.places.Get().(*[]place); ok {
		return (*p)[:0]
	}
	return nil
}

// release takes back what a batch has.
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
