package rounds

import (
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/window"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// batchedContents stores the contents of windows whose new values wait until the operator's queue is empty.
type batchedContents interface {
	// `at` sets the operator's place in its task.
	at(here chain.Place)
	// Flush passes the waiting values to the program, and the method `forget` discards the waiting values.
	Flush() error
	forget()
}

// remoteContents is the common part of the window contents whose accumulators are computed by a function of the program.
type remoteContents struct {
	Effects  // such a function has no lists, maps or timers
	instance Instance
	task     *task
	here     chain.Place
	stored   window.StoredParts
	batch    Batch
}

// waitingValue is a value that has not been added to an accumulator yet.
type waitingValue struct {
	// `entries` holds the state entries of the value's key.
	entries     []workingcopy.Entry
	value       []byte
	place, time int64
	cause       int
	// `trial` is set for a provisional value, which is added only to check that adding it succeeds.
	trial bool
	// `next` is the index of the next value in the same group, or 0.
	next int
}

// `open` opens fn in the program, unless the job is only being planned.
func (c *remoteContents) open(op *chain.Operator, fn *Function, contents batchedContents) (err error) {
	if op.Runtime != nil {
		c.task = taskOf(op)
		c.task.batched[op] = contents
		c.instance, err = fn.Open(placeOf(op))
	}
	return err
}

// Close closes the instance in the program.
func (c *remoteContents) Close() error {
	if c.instance == nil {
		return nil
	}
	return c.instance.Close()
}

// Bind implements window.DeferredContents.
func (c *remoteContents) Bind(stored window.StoredParts) { c.stored = stored }

func (c *remoteContents) at(here chain.Place) { c.here = here }

// `process` calls the function with the batch.
func (c *remoteContents) process(to Effects) error {
	defer clear(c.batch.Rows)
	c.batch.Round = c.task.rounds
	return c.instance.Process(&c.batch, to)
}

// `blame` records that the operator has failed on a waiting value.
func (c *remoteContents) blame(v *waitingValue, err error) error {
	c.here.Enter()
	c.task.enter(v.cause, v.time, nil)
	return c.task.blame(err)
}
