package holdfast

import (
	"errors"
	"maps"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// StateBackend selects where the nodes keep the working state of a job.
type StateBackend interface {
	stateBackend() *holdfastv1.StateBackend
}

// MemoryStateBackend keeps state in the replicated memory of the nodes.
type MemoryStateBackend struct {
	// MaxSize limits the total size, in bytes, of the keys and values in each named state of a subtask. If it is 0,
	// state.memory.max-size applies, which is 5 MiB by default.
	MaxSize uint64
}

func (b MemoryStateBackend) stateBackend() *holdfastv1.StateBackend {
	return &holdfastv1.StateBackend{Name: "memory", MemoryMaxSize: b.MaxSize}
}

// FilesystemStateBackend keeps state on the heap of the node that hosts a subtask, like Flink's HashMapStateBackend. Without
// checkpoints, the state is lost if that node fails.
type FilesystemStateBackend struct{}

func (FilesystemStateBackend) stateBackend() *holdfastv1.StateBackend {
	return &holdfastv1.StateBackend{Name: "filesystem"}
}

// RocksDBStateBackend keeps state on the disk of the node that hosts a subtask
// (Flink's EmbeddedRocksDBStateBackend), for state larger than memory.
type RocksDBStateBackend struct{}

func (RocksDBStateBackend) stateBackend() *holdfastv1.StateBackend {
	return &holdfastv1.StateBackend{Name: "rocksdb"}
}

// NamedStateBackend selects a backend by name. The nodes must have a backend factory with that name.
type NamedStateBackend struct {
	Name string
	// Options are passed to the factory.
	Options map[string]string
}

func (b NamedStateBackend) stateBackend() *holdfastv1.StateBackend {
	return &holdfastv1.StateBackend{Name: b.Name, Options: maps.Clone(b.Options)}
}

// SetStateBackend selects where the nodes keep the job's working state. By default, the state is on disk if the job's checkpoints
// go to a directory. Otherwise it is in replicated memory, up to the job's quota.
func (e *StreamExecutionEnvironment) SetStateBackend(b StateBackend) {
	if b == nil {
		e.job.Problem(errors.New("SetStateBackend needs a backend"))
		return
	}
	e.job.Backend = b.stateBackend
}
