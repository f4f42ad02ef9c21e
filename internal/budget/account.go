package budget

import "sync/atomic"

// Account tracks the memory that one holder uses for a job. Only one goroutine at a time may change the account, but any goroutine
// may call Err.
type Account struct {
	b   *Budget
	job string
	use Use
	// `kept` is set if the memory stays in use while the job is suspended.
	kept bool

	needed, cached, buffered atomic.Int64
	// `room` is the last result of Room, or 0 if the account is not a cache.
	room   int64
	closed bool
	excess atomic.Pointer[Excess]
	// `idle` is set if the job does not run on this node. The budget's mu guards this field.
	idle bool
}

// Open opens an account for memory that is given back when the job is suspended. `job` is the job's id, or empty for memory that
// all jobs share.
func (b *Budget) Open(job string, use Use) *Account { return b.open(&Account{job: job, use: use}) }

// OpenKept opens an account for memory that stays in use when the job is suspended, such as the only copy of the job's state.
func (b *Budget) OpenKept(job string, use Use) *Account {
	return b.open(&Account{job: job, use: use, kept: true})
}

func (b *Budget) open(a *Account) *Account {
	if b == nil {
		return nil
	}
	a.b = b
	b.mu.Lock()
	defer b.mu.Unlock()
	b.accounts[a] = struct{}{}
	return a
}

// Set records how many bytes the holder currently uses. Bytes up to the last result of Room count as cache.
func (a *Account) Set(bytes int64) {
	if a == nil || a.closed {
		return
	}
	cached := min(bytes, a.room)
	if was := a.cached.Swap(cached); was != cached {
		a.b.cached.Add(cached - was)
	}
	grown := bytes - cached - a.needed.Swap(bytes-cached)
	if grown != 0 && a.b.needed.Add(grown) > a.b.limit && grown > 0 {
		a.b.judge()
	}
}

// Err returns an *Excess once the job must stop. From then on, the holder must not take more memory.
func (a *Account) Err() error {
	if a == nil {
		return nil
	}
	if e := a.excess.Load(); e != nil {
		return e
	}
	return nil
}

// leastRoom is the memory that a cache may always use, however full the node is.
const leastRoom = 256 << 10

// Room returns how many bytes a cache may hold now, at most `wanted`. Caches share a quarter of the budget, and less when jobs need
// more than three quarters. While that shared part has room, any cache may grow. When the shared part is full, caches that hold
// more than an equal share must shrink.
func (a *Account) Room(wanted int64) int64 {
	if a == nil || a.closed {
		return wanted
	}
	b := a.b
	if a.room == 0 {
		b.caches.Add(1)
	}
	pool := min(b.quarter(), b.limit-b.needed.Load())
	a.room = max(min(max(pool/b.caches.Load(), a.cached.Load()+pool-b.cached.Load(), leastRoom), wanted), 1)
	return a.room
}

// SetRunning records whether the account's job is running. SetRunning is meant for accounts from OpenKept. When the job runs again,
// its earlier Excess is cleared.
func (a *Account) SetRunning(running bool) {
	if a == nil {
		return
	}
	a.b.mu.Lock()
	defer a.b.mu.Unlock()
	if a.idle && running {
		a.excess.Store(nil)
	}
	a.idle = !running
}

// Close gives the memory back. Later calls of any method change nothing.
func (a *Account) Close() {
	if a == nil || a.closed {
		return
	}
	a.Set(0)
	a.closed = true
	if a.room != 0 {
		a.b.caches.Add(-1)
	}
	a.b.mu.Lock()
	defer a.b.mu.Unlock()
	delete(a.b.accounts, a)
}
