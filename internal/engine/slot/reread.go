package slot

import (
	"fmt"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/reading"
)

// Original reads a record from its source again. The result `found` is false if the source no longer holds the record. The record
// is valid until the next call.
func (rt *Runtime) Original(o Origin) (r source.Record, found bool, err error) {
	a := rt.a
	src := a.slot.cfg.Sources[o.Split.GetOperatorUid()]
	if o.Split == nil || src == nil {
		return r, false, nil
	}
	at := reading.Address{Source: o.Split.GetOperatorUid(), Topic: o.Split.GetTopic(), Partition: o.Split.GetPartition(), Offset: o.Offset}
	r, found, err = a.originals.Find(a.ctx, src, at, a.log)
	if err != nil {
		err = fmt.Errorf("read %s again: %w", o, err)
	}
	return r, found, err
}
