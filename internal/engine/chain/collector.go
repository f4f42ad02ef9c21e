package chain

// Emitter passes a value to the operators downstream.
type Emitter[T any] func(T) error

// Collector keeps the error of what is behind it, since Collect returns none.
type Collector[T any] struct {
	Emit Emitter[T]
	Here Place
	Err  error
}

// Begin comes before each call of the function, since one that panicked has no end.
func (c *Collector[T]) Begin() {
	if c.Err != nil {
		c.Err = nil
	}
	c.Here.Enter()
}

// End is what came of a call of the function, which returned err.
func (c *Collector[T]) End(err error) error {
	if err == nil && c.Err == nil {
		return nil
	}
	if err == nil {
		err = c.Err
	}
	return err
}

// Take is end for one of several results of a call. It forgets the error, so that the next result can be emitted.
func (c *Collector[T]) Take(err error) error {
	err, c.Err = c.End(err), nil
	return err
}

// Collect implements Collector.
func (c *Collector[T]) Collect(v T) {
	if c.Err != nil {
		return
	}
	if c.Err = c.Emit(v); c.Err == nil {
		c.Here.Enter()
	}
}
