package hosting

import (
	"errors"

	"github.com/holdfast-io/holdfast/internal/budget"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// Within limits the states to the memory budget b. Each backend that has a cache takes cacheBytes of that budget. Call Within
// before any state is opened.
func (m *States) Within(b *budget.Budget, cacheBytes int64) {
	m.memory = b
	if b != nil {
		m.cacheBytes = min(cacheBytes, b.Limit()/2) // the administrator may have chosen a larger cache, but jobs still need room
	}
}

// `account` charges the memory of a new state to the state's job, and returns the account. It returns nil for a state that lives in
// its backend's cache.
func (m *States) account(sub *subject, st backend.State) *budget.Account {
	inMemory, ok := st.(backend.InMemory)
	if !ok {
		m.chargeCache(sub.view.Backend)
		return nil
	}
	open := m.memory.Open
	if !sub.view.CheckpointsEnabled {
		open = m.memory.OpenKept // the only copy
	}
	account := open(sub.view.JobID, budget.State)
	inMemory.OnResize(func(bytes int64) error {
		account.Set(bytes)
		return account.Err()
	})
	return account
}

// chargeCache charges the cache of a backend to the node when the backend is first used.
func (m *States) chargeCache(name string) {
	if _, charged := m.caches.LoadOrStore(name, true); !charged {
		m.memory.Open("", budget.BackendCache).Set(m.cacheBytes) // the charge remains until the node stops
	}
}

// noMemory returns the error that suspends the job if err says that the job does not fit into memory, and otherwise nil.
func noMemory(err error) *holdfastv1.Error {
	if e, ok := errors.AsType[*budget.Excess](err); ok {
		return failure.NoMemory(e)
	}
	return nil
}
