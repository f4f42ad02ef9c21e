package holdfast

// countedBlocks are windows by count. Blocks of values take the place of slices, and the numbers of the values that of times.
type countedBlocks[T, V any] struct {
	*openWindows[T, V]
	size, slide, block int64
}

func newCountedBlocks[T, V any](o *openWindows[T, V], a WindowAssigner) *countedBlocks[T, V] {
	block := a.counted
	for rest := a.interval; rest != 0; {
		block, rest = rest, block%rest
	}
	return &countedBlocks[T, V]{o, a.counted, a.interval, block}
}

func (c *countedBlocks[T, V]) take(v T) (bool, error) {
	c.results = c.results[:0]
	parts, err := c.load()
	if err != nil {
		return true, err
	}
	number, at := int64(0), c.time.Timestamp()
	if len(parts) > 0 {
		number = parts[len(parts)-1].end
	}
	if number%c.block == 0 {
		parts = append(parts, windowPart{start: number, first: at, last: at})
		c.parts = parts
	}
	p := &parts[len(parts)-1]
	if err := c.add(p, v, number); err != nil {
		return true, err
	}
	number++
	p.end, p.first, p.last = number, min(p.first, at), max(p.last, at)
	if number%c.slide == 0 {
		if parts, err = c.complete(parts, number); err != nil {
			return true, err
		}
	}
	return true, c.save(parts)
}

// complete gives the result of the newest values, and returns the blocks that the next one needs.
func (c *countedBlocks[T, V]) complete(parts []windowPart, number int64) ([]windowPart, error) {
	for len(parts) > 0 && parts[0].start < number-c.size {
		parts = parts[1:] // more than the slide leaves: of larger slides than windows
	}
	w := TimeWindow{parts[0].first, parts[0].last + 1}
	for _, p := range parts {
		w.Start, w.End = min(w.Start, p.first), max(w.End, p.last+1)
	}
	if err := c.give(w, parts, number-c.size, number, nil); err != nil {
		return parts, err
	}
	for len(parts) > 0 && parts[0].start < number+c.slide-c.size {
		parts = parts[1:]
	}
	return parts, c.contents.drop(0, min(number, number+c.slide-c.size))
}

func (c *countedBlocks[T, V]) over(int64, bool) error { return nil }

func (c *countedBlocks[T, V]) revised(string) error { return nil }

func (c *countedBlocks[T, V]) soFar() error { return nil }
