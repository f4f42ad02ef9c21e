package window

import "github.com/holdfast-io/holdfast/internal/engine/provisional"

// countWindows implements count windows. It uses blocks of values as slices, and the values' sequence numbers as times.
type countWindows[T, V any] struct {
	*keyWindows[T, V]
	size, slide, block int64
}

func newCountWindows[T, V any](k *keyWindows[T, V], a Assigner) *countWindows[T, V] {
	return &countWindows[T, V]{k, a.counted, a.interval, gcd(a.counted, a.interval)}
}

func (c *countWindows[T, V]) add(v T) (bool, error) {
	parts, err := c.Load()
	if err != nil {
		return true, err
	}
	number, at := int64(0), c.lifetime.TimeOfValue()
	if len(parts) > 0 {
		number = parts[len(parts)-1].end
	}
	if number%c.block == 0 {
		parts = append(parts, Part{Start: number, first: at, last: at})
		c.parts = parts
	}
	p := &parts[len(parts)-1]
	if err := c.addTo(p, v, number); err != nil {
		return true, err
	}
	number++
	p.end, p.first, p.last = number, min(p.first, at), max(p.last, at)
	if number%c.slide == 0 {
		if parts, err = c.reportNewest(parts, number); err != nil {
			return true, err
		}
	}
	return true, c.Save(parts)
}

// reportNewest reports the result for the newest values, and returns the blocks that the next window needs.
func (c *countWindows[T, V]) reportNewest(parts []Part, number int64) ([]Part, error) {
	for len(parts) > 0 && parts[0].Start < number-c.size {
		parts = parts[1:] // drop blocks before the window, as when the slide is larger than the size
	}
	w := Window{Start: parts[0].first, End: parts[0].last + 1}
	for _, p := range parts {
		w.Start, w.End = min(w.Start, p.first), max(w.End, p.last+1)
	}
	if err := c.compute(Pane{Window: w}, provisional.Certain, parts, nil, Window{number - c.size, number}); err != nil {
		return parts, err
	}
	for len(parts) > 0 && parts[0].Start < number+c.slide-c.size {
		parts = parts[1:]
	}
	return parts, c.contents.Drop(0, min(number, number+c.slide-c.size))
}
