package engine

import "sync"

// Generations counts the records that a writer has not yet written. Each record belongs to a generation, and records complete in
// any order. A generation is safe once it and all earlier ones have no unwritten records.
type Generations struct {
	Notify func() // as in sink.OpenOptions

	mu sync.Mutex
	// `open` holds the number of unwritten records in each generation, from the oldest generation that has any to the current one.
	open  []int
	first uint64
	err   error
	over  bool
}

// NewGenerations returns a counter that starts at the first generation. notify is the callback from sink.OpenOptions.
func NewGenerations(notify func()) *Generations {
	return &Generations{Notify: notify, open: []int{0}, first: 1}
}

// Add adds n unwritten records to the current generation, and returns that generation.
func (g *Generations) Add(n int) uint64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.open[len(g.open)-1] += n
	return g.first + uint64(len(g.open)) - 1
}

// Done marks one record of a generation as complete. It calls `notify` if that record was the generation's last.
func (g *Generations) Done(generation uint64) {
	g.mu.Lock()
	i := int(generation - g.first)
	g.open[i]--
	news := g.open[i] == 0 && i < len(g.open)-1
	g.mu.Unlock()
	if news {
		g.Notify()
	}
}

// Mark implements sink.Writer.
func (g *Generations) Mark() uint64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	marked := g.first + uint64(len(g.open)) - 1
	g.open = append(g.open, 0)
	return marked
}

// Safe implements sink.Writer.
func (g *Generations) Safe() (uint64, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for len(g.open) > 1 && g.open[0] == 0 {
		g.open = g.open[1:]
		g.first++
	}
	return g.first - 1, g.err
}

// Fail ends the attempt. Only the first error is kept.
func (g *Generations) Fail(err error) {
	g.mu.Lock()
	news := g.err == nil && !g.over
	if g.err == nil {
		g.err = err
	}
	g.mu.Unlock()
	if news {
		g.Notify()
	}
}

// End notes that the writer is closed, so that later failures are ignored. It returns false if the writer was closed already.
func (g *Generations) End() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	first := !g.over
	g.over = true
	return first
}

// Closed reports whether the writer is closed.
func (g *Generations) Closed() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.over
}
