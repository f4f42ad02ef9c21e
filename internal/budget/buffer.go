package budget

import (
	"context"
	"sync"
	"time"
)

// LargeRecord is the threshold for large records. Before a reader holds a record of this size or more, it must wait for memory with
// Await.
const LargeRecord = 512 << 10

// turnPatience is how long a reader waits for its turn to hold large records while the reader that has the turn makes no progress.
// After that, Await fails.
const turnPatience = 5 * time.Minute

// buffers is the part of a budget that readers and publishers share.
type buffers struct {
	// `turn` is a semaphore. Only the holder that has acquired the semaphore may exceed the part of the budget that is set aside
	// for large records.
	turn chan struct{}

	// mu guards the following fields, and all holders and their buffers. mu is taken before the budget's lock.
	mu sync.Mutex
	// `held` is the number of bytes that Fit and Await have granted. `awaited` is the part that Await has granted to holders
	// without the turn.
	held, awaited int64
	// `progress` counts the Await calls made by the holder that had the turn.
	progress uint64
}

// holder is one reader or publisher.
type holder struct {
	ctx     context.Context
	account *Account
	// These are the sums over the holder's buffers.
	fitted, awaited, kept int64
	hasTurn               bool
}

// Buffer is memory that one part of a reader or publisher takes for a job. Fit, Await and Keep each set a separate amount, which
// replaces that method's previous amount. A Buffer is safe for concurrent use, but only one goroutine of a holder may call Await. A
// nil Buffer has no limit.
type Buffer struct {
	of                    *holder
	fitted, awaited, kept int64
}

type holderKey struct{}

// Hold opens an account for a reader or publisher. The holder's components get their buffers from the returned context, and stop
// waiting when that context ends. Closing the returned buffer releases the memory of all of the holder's buffers.
func (b *Budget) Hold(ctx context.Context, job string, use Use) (context.Context, *Buffer) {
	if b == nil {
		return ctx, nil
	}
	h := &holder{ctx: ctx, account: b.Open(job, use)}
	return context.WithValue(ctx, holderKey{}, h), &Buffer{of: h}
}

// NewBuffer returns an empty buffer that belongs to the holder in ctx, or nil if ctx carries no holder.
func NewBuffer(ctx context.Context) *Buffer {
	if h, ok := ctx.Value(holderKey{}).(*holder); ok {
		return &Buffer{of: h}
	}
	return nil
}

func (u *Buffer) lock() *buffers {
	p := &u.of.account.b.buffers
	p.mu.Lock()
	return p
}

// Fit returns how many bytes a shrinkable buffer may use now, between `least` and `wanted`. The buffer gets half of what the other
// buffers leave free, so there is always room for another buffer. Buffers that call Fit regularly end up with equal shares.
func (u *Buffer) Fit(least, wanted int64) int64 {
	if u == nil {
		return wanted
	}
	p := u.lock()
	defer p.mu.Unlock()
	b := u.of.account.b
	free := min(b.quarter(), b.limit-b.needed.Load()) - (p.held - u.fitted)
	bytes := min(max(free/2, least), wanted)
	u.of.change(bytes-u.fitted, 0)
	u.fitted = bytes
	return bytes
}

// Await blocks until the buffer may use the given number of bytes for a large record. Large records share an eighth of the budget.
// Only one holder at a time may exceed that share, so a holder that needs more waits for its turn. The holder keeps the turn until
// it holds no large record, and never waits while it has the turn, so holders cannot deadlock.
//
// # Errors
//
// Await returns an *Excess if the record needs more memory than jobs leave free, or if the wait for the turn times out. The node
// then suspends the holder's job. Any other error comes from the holder's context.
func (u *Buffer) Await(bytes int64) error {
	if u == nil {
		return nil
	}
	p, h := u.lock(), u.of
	defer p.mu.Unlock()
	b, more := h.account.b, bytes-u.awaited
	if more > 0 && h.awaited+more > max(b.quarter(), b.limit-b.needed.Load()) {
		return h.refuse(h.awaited+more, false)
	}
	if more > 0 && !h.hasTurn && p.awaited+more > b.quarter()/2 {
		if err := h.takeTurn(h.awaited + more); err != nil {
			return err
		}
	}
	if h.hasTurn {
		p.progress++
	}
	h.change(0, more)
	u.awaited = bytes
	return nil
}

// Keep charges the job for memory that a reader needs for as long as a file is open. Those bytes count against the budget as the job's
// state does. Keep returns an *Excess once the job must stop.
func (u *Buffer) Keep(bytes int64) error {
	if u == nil {
		return nil
	}
	defer u.lock().mu.Unlock()
	u.of.kept += bytes - u.kept
	u.kept = bytes
	u.of.account.Set(u.of.kept)
	return u.of.account.Err()
}

// Release gives back all memory of the buffer, which can then be used again.
func (u *Buffer) Release() {
	u.Fit(0, 0)
	_ = u.Await(0) // giving back never fails
	_ = u.Keep(0)  // the holder's Err reports the excess
}

// HoldsRecord reports whether any buffer of the holder has memory for a large record.
func (u *Buffer) HoldsRecord() bool {
	if u == nil {
		return false
	}
	defer u.lock().mu.Unlock()
	return u.of.awaited > 0
}

// Err returns an *Excess once the holder's job must stop.
func (u *Buffer) Err() error {
	if u == nil {
		return nil
	}
	return u.of.account.Err()
}

// Close gives back the memory of all buffers of the holder. Later calls on those buffers charge nothing.
func (u *Buffer) Close() {
	if u == nil {
		return
	}
	defer u.lock().mu.Unlock()
	u.of.change(-u.of.fitted, -u.of.awaited)
	u.of.account.Close()
}

// `change` adds the given amounts to the holder's totals, and ends the holder's turn if the holder has no large record left. The
// caller holds the lock.
func (h *holder) change(fitted, awaited int64) {
	p := &h.account.b.buffers
	if !h.account.closed {
		h.fitted, h.awaited, p.held = h.fitted+fitted, h.awaited+awaited, p.held+fitted+awaited
		h.account.buffered.Store(h.fitted + h.awaited)
		if !h.hasTurn {
			p.awaited += awaited
		}
	}
	if h.hasTurn && h.awaited == 0 {
		h.hasTurn = false
		<-p.turn
	}
}

// takeTurn waits for the turn. The caller holds the lock, which is released during the wait.
func (h *holder) takeTurn(bytes int64) error {
	p := &h.account.b.buffers
	for !h.hasTurn {
		seen, taken := p.progress, false
		p.mu.Unlock()
		select {
		case p.turn <- struct{}{}:
			taken = true
		case <-time.After(turnPatience):
		case <-h.ctx.Done():
		}
		p.mu.Lock()
		switch {
		case taken:
			h.hasTurn, p.awaited = true, p.awaited-h.awaited
		case h.ctx.Err() != nil:
			return h.ctx.Err()
		case p.progress == seen:
			return h.refuse(bytes, true)
		}
	}
	return nil
}

// `refuse` denies a request for a large record. It stops the holder's job, and returns the *Excess.
func (h *holder) refuse(bytes int64, waited bool) error {
	b := h.account.b
	e := &Excess{Job: h.account.job, Node: b.node, Use: LargeRecords, Bytes: bytes, Limit: b.limit, waited: waited}
	if h.account.excess.CompareAndSwap(nil, e) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.report(e)
	}
	return h.account.Err()
}
