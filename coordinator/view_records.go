package coordinator

import internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"

// The methods in this file return the machine's own records instead of copies, because the driver reads all of
// them at every step. Callers must not change a record, and must not keep it after they release the lock.

// JobRecords returns all jobs in the order of their creation.
func (m *Machine) JobRecords() []*internalv1.Job { return m.jobs }

// AtRest reports whether all jobs have ended.
func (m *Machine) AtRest() bool {
	for _, j := range m.jobs {
		if !Ended(j.Status) {
			return false
		}
	}
	return true
}

// JobRecord returns the job with an id, or nil.
func (m *Machine) JobRecord(id string) *internalv1.Job { return m.byID[id] }

// NodeRecords returns all registered nodes.
func (m *Machine) NodeRecords() []*internalv1.Node { return m.nodes }

// SubtaskRecord returns the subtask with an id, with its job and vertex.
func (m *Machine) SubtaskRecord(id uint64) SubtaskRef { return m.bySubtask[id] }

// SubtaskCount returns the number of subtasks of all jobs.
func (m *Machine) SubtaskCount() int { return len(m.bySubtask) }

// HeldBy returns the id of the subtask that a session holds, and whether it holds one.
func (m *Machine) HeldBy(session string) (subtask uint64, ok bool) {
	subtask, ok = m.bySession[session]
	return subtask, ok
}
