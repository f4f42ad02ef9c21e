package relational

import "math/bits"

// A lane has the waiting rows of one key group, in order: the blocks after `taken` through `last`, and then `buffer`.
type lane struct {
	blocks
	taken, last, rows int64
	buffer            []byte
	// `changed` is set while the stored header is outdated.
	changed bool
}

func (l *lane) storeBuffer(key []byte) error {
	err := l.put(key, l.buffer)
	l.last++
	l.buffer = l.buffer[:0]
	l.changed = true
	return err
}

func (l *lane) storeHeader() error {
	if !l.changed {
		return nil
	}
	l.changed = false
	if l.rows == 0 {
		return l.setHeader()
	}
	return l.setHeader(l.taken, l.last, l.rows)
}

// sorting has the oldest rows of a lane, while those with equal keys are brought together.
type sorting struct {
	rows          []queuedRow
	starts, order []int32
}

// A queuedRow has hashBits of its key's hash. Its data is an encoded row, or a key followed by a combined group.
type queuedRow struct {
	kind, weight, hash int64
	data               []byte
}

func (s *sorting) add(block []byte) error {
	d := decoder{rest: block}
	for len(d.rest) > 0 {
		s.rows = append(s.rows, queuedRow{kind: d.int(), weight: d.int(), hash: d.int(), data: d.sized()})
	}
	return d.err
}

// byHash returns the places of the rows, such that those with equal keys are mostly adjacent, and keep their order. It is a counting sort.
func (s *sorting) byHash() []int32 {
	buckets := 1 << bits.Len(uint(len(s.rows)))
	mask := int64(buckets - 1)
	s.starts = append(s.starts[:0], make([]int32, buckets+1)...)
	s.order = append(s.order[:0], make([]int32, len(s.rows))...)
	for i := range s.rows {
		s.starts[s.rows[i].hash&mask+1]++
	}
	for i := range buckets {
		s.starts[i+1] += s.starts[i]
	}
	for i := range s.rows {
		next := &s.starts[s.rows[i].hash&mask]
		s.order[*next] = int32(i)
		*next++
	}
	return s.order
}
