package reading

import (
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/budget"
)

// recordCopies is about how many copies of a record a node makes on the way from its reader to the program.
const recordCopies = 3

// charge awaits the memory for the largest record of a batch. It fails if the job does not fit into the node.
func (r *Reader) charge(b *source.Batch) error {
	memory := r.options.Memory
	if memory == nil {
		return nil
	}
	largest := 0
	if b.Bytes() >= budget.LargeRecord {
		for i := range b.Len() {
			largest = max(largest, len(b.Key(i))+len(b.Value(i)))
		}
	}
	if largest < budget.LargeRecord {
		largest = 0
	}
	if err := memory.Err(); err != nil {
		return err
	}
	return memory.Await(recordCopies * int64(largest))
}
