package holdfasttest

import (
	"context"
	"encoding/binary"
	"errors"
	"sync"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// `values` is a holdfast.TypeSerializer that stores a test's values and sends only their indexes between operators. Values of any
// type therefore arrive unchanged.
type values struct {
	mu  sync.Mutex
	all map[uint64]any
	n   uint64
}

// Serialize implements holdfast.TypeSerializer.
func (v *values) Serialize(dst []byte, value any) ([]byte, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.all == nil {
		v.all = map[uint64]any{}
	}
	v.n++
	v.all[v.n] = value
	return binary.BigEndian.AppendUint64(dst, v.n), nil
}

// Deserialize implements holdfast.TypeSerializer.
func (v *values) Deserialize(b []byte) (any, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	n := binary.BigEndian.Uint64(b)
	value, ok := v.all[n]
	if !ok {
		return nil, errors.New("holdfasttest: a value came twice")
	}
	delete(v.all, n)
	return value, nil
}

// `nowhere` is the placeholder source in the job's graph. It is never read, because the test sends values to the operators
// directly.
type nowhere struct{}

func (nowhere) Spec() (source.Spec, error) { return source.Spec{Connector: "holdfasttest"}, nil }

func (nowhere) DiscoverSplits(context.Context, source.DiscoverOptions) ([]source.Split, error) {
	return nil, nil
}

func (nowhere) Open(context.Context, source.OpenOptions) (source.Reader, error) {
	return nil, errors.New("holdfasttest: the placeholder source cannot be read; send values with Input.Send")
}
