package reading

import (
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/budget"
)

// recordCopies is the approximate number of copies that a node makes of a record on the way from the source's reader to the
// program.
const recordCopies = 3

// `charge` waits until the memory budget has room for the largest record of a batch. It fails if the job can never fit into the
// node's memory.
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
