package value

// Meter counts the bytes that a computation holds. It is not safe for concurrent use. A nil Meter has no limit.
type Meter struct {
	// Used works like a stack: a computation gives its memory back by restoring the value that it has found.
	Used int
	// More is called whenever Used exceeds Granted. It raises Granted, or returns the error that ends the computation.
	Granted int
	More    func() error
	// Rows counts the rows that the running per-row subquery has made, including those of the subqueries inside it.
	Rows int
}

// Use counts more bytes, if possible before they are allocated.
func (m *Meter) Use(bytes int) error {
	if m == nil {
		return nil
	}
	m.Used += bytes
	if m.Used <= m.Granted {
		return nil
	}
	return m.More()
}

// Restore gives back all memory since Used had the given value.
func (m *Meter) Restore(used int) { m.Used = used }

// Size returns the bytes that the values of a row take in memory.
func (r Row) Size() int {
	size := len(r) * Value{}.Size()
	for i := range r {
		size += len(r[i].s)
	}
	return size
}

// Outweighs reports whether a part of `whole` bytes should be copied, because that part would keep far more memory alive than its own.
func Outweighs(whole, part int) bool { return whole > 2<<10 && whole > 2*part }
