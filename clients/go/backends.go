package holdfast

import (
	"errors"
	"maps"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// StateBackend says where working state lives.
type StateBackend interface {
	stateBackend() *holdfastv1.StateBackend
}

// MemoryStateBackend keeps state in the replicated memory of the nodes. It is
// the default.
type MemoryStateBackend struct {
	// MaxSize is the most bytes of keys and values that one named state of a
	// subtask may have; 0 means state.memory.max-size, 5 MiB by default.
	MaxSize uint64
}

func (b MemoryStateBackend) stateBackend() *holdfastv1.StateBackend {
	return &holdfastv1.StateBackend{Name: "memory", MemoryMaxSize: b.MaxSize}
}

// FilesystemStateBackend keeps state on the heap of the node that hosts a subtask
// (Flink's HashMapStateBackend). Without checkpoints it is lost with that node.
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

// NamedStateBackend is a backend by the name of its factory, which the nodes must
// have.
type NamedStateBackend struct {
	Name string
	// Options are told to the factory.
	Options map[string]string
}

func (b NamedStateBackend) stateBackend() *holdfastv1.StateBackend {
	return &holdfastv1.StateBackend{Name: b.Name, Options: maps.Clone(b.Options)}
}

// SetStateBackend says where working state lives.
func (e *StreamExecutionEnvironment) SetStateBackend(b StateBackend) {
	if b == nil {
		e.job.Problem(errors.New("SetStateBackend needs a backend"))
		return
	}
	e.job.Backend = b.stateBackend
}
