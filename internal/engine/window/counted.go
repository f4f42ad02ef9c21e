package window

// countWindows implements count windows. It uses blocks of values as slices, and the values' sequence numbers as times.
type countWindows[T, V any] struct {
	*openWindows[T, V]
	size, slide, block int64
}

func newCountedBlocks[T, V any](o *openWindows[T, V], a Assigner) *countWindows[T, V] {
	block := a.counted
	for rest := a.interval; rest != 0; {
		block, rest = rest, block%rest
	}
	return &countWindows[T, V]{o, a.counted, a.interval, block}
}

func (c *countWindows[T, V]) take(v T) (bool, error) {
	parts, err := c.Load()
	if err != nil {
		return true, err
	}
	number, at := int64(0), c.time.Timestamp()
	if len(parts) > 0 {
		number = parts[len(parts)-1].end
	}
	if number%c.block == 0 {
		parts = append(parts, Part{Start: number, first: at, last: at})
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
	return true, c.Save(parts)
}

// `complete` emits the result for the newest values, and returns the blocks that the next window needs.
func (c *countWindows[T, V]) complete(parts []Part, number int64) ([]Part, error) {
	for len(parts) > 0 && parts[0].Start < number-c.size {
		parts = parts[1:] // drop blocks before the window, as when the slide is larger than the size
	}
	w := Window{Start: parts[0].first, End: parts[0].last + 1}
	for _, p := range parts {
		w.Start, w.End = min(w.Start, p.first), max(w.End, p.last+1)
	}
	if err := c.give(w, parts, nil, number-c.size, number, firstResult); err != nil {
		return parts, err
	}
	for len(parts) > 0 && parts[0].Start < number+c.slide-c.size {
		parts = parts[1:]
	}
	return parts, c.contents.Drop(0, min(number, number+c.slide-c.size))
}

func (c *countWindows[T, V]) over(int64, bool) error { return nil }
func (c *countWindows[T, V]) revised(string) error   { return nil }
func (c *countWindows[T, V]) soFar(string) error     { return nil }
