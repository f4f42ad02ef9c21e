package budget

import "fmt"

// Excess says that a job does not fit into the budget and must stop.
type Excess struct {
	Job, Node string
	// Use names what the job needs the most memory for. Bytes is the job's total need, and Limit is the size of the budget.
	Use          Use
	Bytes, Limit int64
	// `waited` is set if a large record would fit, but the record's reader timed out waiting for other readers to release their
	// large records.
	waited bool
}

// Error implements error. The message tells the user what to do.
func (e *Excess) Error() string {
	remedy := "Emit less for each record"
	switch e.Use {
	case LargeRecords:
		return e.ofLargeRecord()
	case Readers:
		remedy = "Lower its parallelism"
	case State, LogState:
		remedy = "Start the program with state.backend.type: rocksdb, and it continues with its state"
	case Queries:
		remedy = "Use narrower rows, smaller groups and partitions, or a lower parallelism"
	case WorkingCopies:
		remedy = "Keep smaller values in state"
	}
	return fmt.Sprintf("the job needs %.1f MiB of memory on node %s, mostly for %s. That is more than any other job there, and together they may use %.1f MiB. "+
		"Nothing is lost. %s; or give the node more memory, then run `holdfast resume`", float64(e.Bytes)/(1<<20), e.Node, e.Use, float64(e.Limit)/(1<<20), remedy)
}

func (e *Excess) ofLargeRecord() string {
	cause := fmt.Sprintf("too little of the node's budget of %.1f MiB is free", float64(e.Limit)/(1<<20))
	if e.waited {
		cause = "a stalled reader has held that memory for minutes"
	}
	return fmt.Sprintf("the job needs %.1f MiB of memory on node %s to read one large record or batch, but %s. Nothing is lost. "+
		"Give the node more memory, then run `holdfast resume`", float64(e.Bytes)/(1<<20), e.Node, cause)
}

// Metadata describes the excess for programs. The key "node" distinguishes this case from other cases of STATE_TOO_LARGE.
func (e *Excess) Metadata() map[string]string {
	return map[string]string{"node": e.Node, "use": string(e.Use), "bytes": fmt.Sprint(e.Bytes), "limit": fmt.Sprint(e.Limit)}
}

// Found returns a channel that receives a value when Excesses has a new result.
func (b *Budget) Found() <-chan struct{} { return b.found }

// Excesses returns the jobs that were told to stop since the last call. The caller suspends those jobs.
func (b *Budget) Excesses() []*Excess {
	b.mu.Lock()
	defer b.mu.Unlock()
	found := b.excesses
	b.excesses = nil
	return found
}

// Allowance returns how many bytes the running jobs may use together, given `limit` and the `held` bytes that suspended jobs still
// hold. Each suspended job raises the effective limit by half of the remaining distance to 125 % of `limit`. The running jobs
// always get at least the latest increase, even if the suspended jobs have overshot the limit. The limit must rise because a job is
// suspended only after filling it, so the memory that the job keeps would otherwise stop all other jobs.
func Allowance(limit, held int64, suspended int) int64 {
	left := limit / 4 >> min(suspended, 62)
	if suspended == 0 {
		return limit - held
	}
	return max(limit+limit/4-left-held, left)
}

// `judge` stops the running job that needs the most memory, if all jobs together exceed the budget.
func (b *Budget) judge() {
	b.mu.Lock()
	defer b.mu.Unlock()
	var held, used int64
	running, suspended := map[string]int64{}, map[string]bool{}
	for a := range b.accounts {
		bytes := a.needed.Load()
		switch stopped := a.idle || a.excess.Load() != nil; {
		case stopped && !a.kept:
			continue // this memory is about to be released
		case stopped && bytes > b.limit/64:
			suspended[a.job] = true
		case !stopped && a.job != "":
			running[a.job], used = running[a.job]+bytes, used+bytes
			continue
		}
		held += bytes
	}
	e := &Excess{Node: b.node, Limit: b.limit}
	for job, bytes := range running {
		if bytes > e.Bytes {
			e.Job, e.Bytes = job, bytes
		}
	}
	if used > Allowance(b.limit, held, len(suspended)) && e.Job != "" {
		b.stop(e)
	}
}

// `stop` notifies a job's accounts and the node of an excess. The caller holds mu.
func (b *Budget) stop(e *Excess) {
	byUse := map[Use]int64{}
	for a := range b.accounts {
		if a.job == e.Job {
			byUse[a.use] += a.needed.Load()
			if byUse[a.use] > byUse[e.Use] {
				e.Use = a.use
			}
		}
	}
	for a := range b.accounts {
		if a.job == e.Job {
			a.excess.CompareAndSwap(nil, e)
		}
	}
	b.report(e)
}

// `report` hands an excess to the node. The caller holds mu.
func (b *Budget) report(e *Excess) {
	b.excesses = append(b.excesses, e)
	select {
	case b.found <- struct{}{}:
	default:
	}
}

// StopLargest stops the job that needs the most memory for one use, if that is at least a megabyte. It is for a node whose heap is
// overfull although the accounts fit. It does nothing while a stopped job still holds such memory.
func (b *Budget) StopLargest(use Use) {
	b.mu.Lock()
	defer b.mu.Unlock()
	e, byJob := &Excess{Node: b.node, Limit: b.limit}, map[string]int64{}
	for a := range b.accounts {
		if a.use != use {
			continue
		}
		if a.excess.Load() != nil {
			return
		}
		byJob[a.job] += a.needed.Load()
		if byJob[a.job] > e.Bytes {
			e.Job, e.Bytes = a.job, byJob[a.job]
		}
	}
	if e.Bytes >= 1<<20 {
		b.stop(e)
	}
}
