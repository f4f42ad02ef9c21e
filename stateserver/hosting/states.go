package hosting

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/diskspace"
	"github.com/holdfast-io/holdfast/keyedstate"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/jobfiles"
)

// Node is the part of a node that working state depends on.
type Node interface {
	ID() string
	// Read and WaitApplied concern the state that this node has applied so far.
	Read(fn func(view *coordinator.View, k *keyed.Store))
	WaitApplied(ctx context.Context, index uint64) error
	AppliedIndex() uint64
	// Do and Begin put a command into the log; the function that Begin returns waits for the answer.
	Do(ctx context.Context, c *internalv1.Command) (*internalv1.CommandResult, uint64, *holdfastv1.Error)
	Begin(ctx context.Context, c *internalv1.Command) (wait func() (*internalv1.CommandResult, uint64, *holdfastv1.Error))
	Now() time.Time
	// Members returns the nodes of the cluster, and Peer returns a client for one of them.
	Members() []raftstore.Member
	Peer(id string) (internalv1.PeerServiceClient, error)
	// RecordsConn returns a second connection to a node, for bulk data.
	RecordsConn(id string) (grpc.ClientConnInterface, error)
	// Context ends when the node stops serving. The node then waits for the goroutines started with Go.
	Context() context.Context
	Go(f func())
}

// States holds the working states of this process. These belong to subtasks whose streams are connected here, and to subtasks
// without checkpoints whose state stays on this node (their home). The rules that comments cite are in integration/models.
type States struct {
	// WriteFailed is given each error with which the state of a job could not be written. It is set before the first state is opened.
	WriteFailed func(job string, err error)

	node        Node
	log         *slog.Logger
	backends    *backend.Set
	directories *jobfiles.Directories
	disk        *diskspace.Guard
	// incarnation identifies this process.
	incarnation string

	// `memory` is the node's memory budget. The field `caches` names the backends whose caches, of cacheBytes each, are charged to
	// that budget.
	memory     *budget.Budget
	cacheBytes int64
	caches     sync.Map

	// `unreachable` reports whether a node is known not to answer. It may be nil.
	unreachable func(node string) bool

	views  views
	shares *queryShares

	mu        sync.Mutex
	bySubtask map[uint64]*slot

	// IsDisposable reports whether a job can be rebuilt without its state. It may be nil, and is set before the first state is opened.
	IsDisposable func(*holdfastv1.JobSpec) bool
}

// slot serializes the opening and closing of one subtask's state on this node.
type slot struct {
	mu sync.Mutex
	h  *State // nil: none
	// isForgotten is set once the slot has left States.bySubtask.
	isForgotten bool
}

// New creates the working states of a process. If `backends` is nil, the node has only the memory backend.
func New(node Node, incarnation string, backends *backend.Set, directories *jobfiles.Directories, disk *diskspace.Guard, log *slog.Logger) *States {
	return &States{
		node: node, log: log, backends: backends, directories: directories, disk: disk, incarnation: incarnation, bySubtask: map[uint64]*slot{},
		shares: newShares(), WriteFailed: func(string, error) {},
	}
}

// Names lists the backends that jobs can use on this node, apart from memory.
func (m *States) Names() []string {
	if m.backends == nil {
		return nil
	}
	return m.backends.Names()
}

// Scratch returns a directory for temporary files, or "" for the system's default. The caller removes the files that it creates.
func (m *States) Scratch() (string, error) {
	if m.backends == nil {
		return "", nil
	}
	return m.backends.Scratch()
}

// Disk returns the guard of the node's disk, which may be nil.
func (m *States) Disk() *diskspace.Guard { return m.disk }

func (m *States) slot(subtask uint64) *slot {
	m.mu.Lock()
	defer m.mu.Unlock()
	sl := m.bySubtask[subtask]
	if sl == nil {
		sl = &slot{}
		m.bySubtask[subtask] = sl
	}
	return sl
}

// lockSlot returns the slot of a subtask, which the caller must unlock.
func (m *States) lockSlot(subtask uint64) *slot {
	for {
		sl := m.slot(subtask)
		sl.mu.Lock()
		if !sl.isForgotten {
			return sl
		}
		sl.mu.Unlock()
	}
}

// forgetEmptySlots keeps the slots from piling up, because each generation of a job has new subtasks.
func (m *States) forgetEmptySlots() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for subtask, sl := range m.bySubtask {
		if !sl.mu.TryLock() {
			continue
		}
		if sl.h == nil {
			sl.isForgotten = true
			delete(m.bySubtask, subtask)
		}
		sl.mu.Unlock()
	}
}

// ErrGone means that the attempt that made the request has ended.
var ErrGone = errors.New("the attempt has ended")

// `subject` describes a subtask attempt whose working state is on this node.
type subject struct {
	view    coordinator.SubtaskView
	spec    *holdfastv1.JobSpec
	space   keyedstate.SpaceConfig
	restore coordinator.RestorePoint
	// `origin` is the checkpoint that the attempt starts from, if that checkpoint belongs to another job in this cluster. Otherwise
	// it is nil.
	origin *coordinator.Snapshot
	states []*holdfastv1.StateId
	// The subtask's index, the parallelism, and the operator states of the subtask's chain.
	index, parallelism uint32
	operatorStates     []coordinator.DeclaredOperatorState
	// The field `room` is the backend.Spec.Room of the subject's state. stopWaiting ends the context `lifetime`, so that the state's
	// calls fail instead of waiting.
	lifetime    context.Context
	room        func(n int) error
	stopWaiting context.CancelFunc
	// seenBy is States.seenBy. If it is nil, no other node is asked.
	seenBy func(ctx context.Context, sub *subject) (address string)
	// isDisposable is States.IsDisposable.
	isDisposable func(*holdfastv1.JobSpec) bool
	// `account` tracks the memory of the most recently opened state.
	account *budget.Account
}

// Open opens the working state of an attempt. Temporary errors are retried until ctx ends.
func (m *States) Open(ctx context.Context, subtask, token uint64) (*State, error) {
	sub, err := m.subjectOf(subtask, token)
	if err != nil {
		return nil, err
	}
	return m.openSubject(ctx, sub)
}

// openSubject gives an attempt its state (rules C1 and W2). That is either the state that this node has kept from the previous
// attempt, or a new one from the restore point. Any other state of the subtask on this host is closed first, after finishing the
// frame that it is processing (rule H4).
func (m *States) openSubject(ctx context.Context, sub *subject) (*State, error) {
	sl := m.lockSlot(sub.view.ID)
	defer sl.mu.Unlock()
	if !m.isCurrent(sub) {
		// A newer attempt arrived while this one waited, and now owns the state.
		return nil, ErrGone
	}
	if h := sl.h; h != nil && !sub.view.CheckpointsEnabled && h.origin == sub.view.Home.Origin {
		if err := h.move(ctx, sub.view.Token); err != nil {
			return nil, err
		}
		return h, m.tellLoaded(ctx, sub)
	}
	if sl.h != nil {
		sl.h.close()
		sl.h = nil
	}
	// The state may outlive the attempt, but restoring the state stops when the attempt ends.
	waits, stop := context.WithCancel(m.node.Context())
	sub.room, sub.stopWaiting = func(n int) error { return m.disk.Take(waits, sub.view.JobID, n) }, stop
	sub.lifetime = waits
	keepWaiting := context.AfterFunc(ctx, stop)
	st, err := m.restored(ctx, sub)
	if !keepWaiting() && err == nil {
		err = errors.Join(ctx.Err(), st.Close())
		sub.account.Close()
	}
	if err != nil {
		stop()
		return nil, err
	}
	sl.h = newState(m, sub, st)
	return sl.h, m.tellLoaded(ctx, sub)
}

// isCurrent reports whether the subject's attempt is still the current one in the log.
func (m *States) isCurrent(sub *subject) (current bool) {
	m.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		v, ok := view.Subtask(sub.view.ID)
		current = ok && v.Token == sub.view.Token
	})
	return current
}

// tellLoaded records in the log that the state is open. From then on checkpoints may begin (rule L1). In a job without checkpoints,
// later attempts then continue with this state instead of loading the snapshot again.
func (m *States) tellLoaded(ctx context.Context, sub *subject) error {
	if !sub.view.Loading {
		return nil
	}
	return (&loader{m: m, ctx: ctx, sub: sub}).send(true)
}

// LetGo releases the state of an attempt that a stream no longer holds. If the job has checkpoints, the state is closed. Otherwise
// this node keeps the state for the next attempt.
func (m *States) LetGo(h *State, token uint64) {
	h.owner.CompareAndSwap(token, 0)
	if h.checkpoints {
		m.drop(h)
		return
	}
	sl := m.lockSlot(h.subtask)
	defer sl.mu.Unlock()
	h.memory.SetRunning(h.owner.Load() != 0)
}

// drop closes a state and forgets it.
func (m *States) drop(h *State) {
	sl := m.lockSlot(h.subtask)
	defer sl.mu.Unlock()
	if sl.h == h {
		h.close()
		sl.h = nil
	}
}

// sweepEvery is how often the states that are kept between attempts are checked against the log.
const sweepEvery = time.Second

// Sweep closes each state that this node keeps between attempts, if the state's job is gone or the log says that the state is lost
// or on another node.
func (m *States) Sweep(ctx context.Context) {
	tick := time.NewTicker(sweepEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		m.views.trim(m.keepsView)
		for _, h := range m.all() {
			if !m.keeps(h) {
				m.log.Info("the state of a subtask is dropped", "job", h.jobID, "subtask", h.subtask)
				m.drop(h)
			}
		}
		m.forgetEmptySlots()
	}
}

// `keeps` reports whether the log still wants the state to be here.
func (m *States) keeps(h *State) (keep bool) {
	m.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		v, ok := view.Subtask(h.subtask)
		switch {
		case !ok || coordinator.Ended(v.JobStatus):
		case h.checkpoints:
			keep = v.Token == h.owner.Load() || v.Token < h.token
		default:
			home := v.Home
			keep = home.NodeID == m.node.ID() && home.Incarnation == m.incarnation && home.Origin == h.origin && !home.Lost
		}
	})
	return keep
}

func (m *States) all() []*State {
	m.mu.Lock()
	slots := make([]*slot, 0, len(m.bySubtask))
	for _, sl := range m.bySubtask {
		slots = append(slots, sl)
	}
	m.mu.Unlock()
	var out []*State
	for _, sl := range slots {
		// A state that is being opened or closed is checked next time.
		if sl.mu.TryLock() {
			if sl.h != nil {
				out = append(out, sl.h)
			}
			sl.mu.Unlock()
		}
	}
	return out
}

// find returns a subtask's state on this node, or nil. It also returns nil while the state is being opened or closed, which can
// last as long as a storage outage.
func (m *States) find(subtask uint64) *State {
	m.mu.Lock()
	sl := m.bySubtask[subtask]
	m.mu.Unlock()
	if sl == nil || !sl.mu.TryLock() {
		return nil
	}
	defer sl.mu.Unlock()
	return sl.h
}

// CloseAll closes every state and the backends. Nothing can be opened afterwards.
func (m *States) CloseAll() {
	m.views.closeAll()
	m.mu.Lock()
	slots := m.bySubtask
	m.bySubtask = map[uint64]*slot{}
	m.mu.Unlock()
	for _, sl := range slots {
		sl.mu.Lock()
		if sl.h != nil {
			sl.h.close()
			sl.h = nil
		}
		sl.mu.Unlock()
	}
	if m.backends == nil {
		return
	}
	if err := m.backends.Close(); err != nil {
		m.log.Warn("a state backend could not be closed", "err", err)
	}
}

// subjectOf reads the information that an attempt needs from this node's replicated state.
func (m *States) subjectOf(subtask, token uint64) (*subject, error) {
	sub := &subject{seenBy: m.seenBy, isDisposable: m.IsDisposable}
	var err error
	m.node.Read(func(view *coordinator.View, _ *keyed.Store) {
		v, ok := view.Subtask(subtask)
		space, hasSpace := view.SpaceOf(subtask)
		rp, hasPoint := view.RestorePointOf(subtask)
		spec := view.SpecOf(v.JobID)
		if !ok || v.Token != token || !hasSpace || !hasPoint || spec == nil {
			err = ErrGone
			return
		}
		sub.view, sub.restore, sub.spec = v, rp, spec
		sub.origin, _ = view.SnapshotOf(rp.From.GetFrom().GetJob(), rp.CheckpointID)
		if sub.space, err = raftstore.SpaceConfig(space).Normalize(); err != nil {
			return
		}
		a := view.AssignFrame(subtask)
		sub.states, sub.index, sub.parallelism = a.GetStateIds(), a.GetSubtaskIndex(), a.GetParallelism()
		sub.operatorStates = view.OperatorStatesOf(subtask)
	})
	if err == nil && sub.view.OnHost && m.backends == nil {
		err = fmt.Errorf("this node has no state backend %q", sub.view.Backend)
	}
	return sub, err
}
