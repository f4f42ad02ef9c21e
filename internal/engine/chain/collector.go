package chain

// Emitter passes a value to the operators downstream.
type Emitter[T any] func(T) error

// Collector passes a function's results downstream. Collect returns no error, so the collector keeps the first downstream error for
// End to return.
type Collector[T any] struct {
	Emit Emitter[T]
	Here Place
	Err  error
}

// Begin must precede each call of the function. It clears an error left by a call that panicked.
func (c *Collector[T]) Begin() {
	if c.Err != nil {
		c.Err = nil
	}
	c.Here.Enter()
}

// End returns err, the function's own error, if it is not nil. Otherwise End returns the error from the downstream operators.
func (c *Collector[T]) End(err error) error {
	if err == nil && c.Err == nil {
		return nil
	}
	if err == nil {
		err = c.Err
	}
	return err
}

// Take is like End, but clears the error so that the same call can emit another result.
func (c *Collector[T]) Take(err error) error {
	err, c.Err = c.End(err), nil
	return err
}

// Collect implements Collector.
func (c *Collector[T]) Collect(v T) {
	if c.Err != nil {
		return
	}
	c.Err = c.Emit(v)
	if c.Err == nil {
		c.Here.Enter()
	}
}
