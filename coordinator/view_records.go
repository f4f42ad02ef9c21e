package coordinator

import internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"

// The methods in this file return the machine's own records instead of copies, because the driver reads all records at every step.
// Callers must not change a record, and must not keep a record after releasing the lock.

// JobRecords returns all jobs in the order of their creation.
func (view *View) JobRecords() []*internalv1.Job { return view.jobs }

// JobRecord returns the job with the given id, or nil.
func (view *View) JobRecord(id string) *internalv1.Job { return view.byID[id] }

// NodeRecords returns all registered nodes.
func (view *View) NodeRecords() []*internalv1.Node { return view.nodes }

// SubtaskRecord returns the subtask with the given id, together with its job and vertex.
func (view *View) SubtaskRecord(id uint64) SubtaskRef { return view.bySubtask[id] }

// SubtaskCount returns the number of subtasks of all jobs.
func (view *View) SubtaskCount() int { return len(view.bySubtask) }

// HeldBy returns the id of the subtask that a session holds, and whether the session holds any subtask.
func (view *View) HeldBy(session string) (subtask uint64, ok bool) {
	subtask, ok = view.bySession[session]
	return subtask, ok
}
