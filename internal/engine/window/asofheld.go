package window

import "github.com/holdfast-io/holdfast/internal/engine/chain"

// This file is a shortcut of the as-of join: the newest values wait for the watermark in memory.

// `hold` keeps a value in memory until the watermark reaches it, and reports whether it could.
func (j *tableJoinAsOf[K, L, ROW, R, OUT]) hold(at int64, v *L, out *chain.Collector[OUT]) (bool, error) {
	if j.held == nil || at <= max(j.time.CurrentWatermark(), j.time.DataTime()) || j.op.Task.Label().IsRevision() {
		return false, nil
	}
	j.out = out
	if _, err := j.waiting.values.Whole(); err != nil { // a spill cannot fetch it
		return false, err
	}
	if _, err := j.rows.values.Whole(); err != nil { // a release would fetch one key at a time
		return false, err
	}
	return j.held.hold(at, v)
}

func (j *tableJoinAsOf[K, L, ROW, R, OUT]) storeHeld(at int64, v L) error {
	_, before, err := j.waiting.appendAfter(at, 0, v)
	if err != nil || before == at && at > j.time.CurrentWatermark() {
		return err
	}
	return j.time.RegisterEventTimeTimer(at)
}

// storeRestored always sets the timer, because that of an earlier value with the same time may have fired before the cut.
func (j *tableJoinAsOf[K, L, ROW, R, OUT]) storeRestored(at int64, v L) error {
	if _, err := j.waiting.append(at, 0, v); err != nil {
		return err
	}
	return j.time.RegisterEventTimeTimer(at)
}

// joinHeld joins a held value if its result is final, and reports whether that was so.
func (j *tableJoinAsOf[K, L, ROW, R, OUT]) joinHeld(at int64, v L) (bool, error) {
	if at > j.time.DataTime() || j.results.MayChange(at) {
		return false, nil
	}
	row, err := j.rowAt(at)
	if err != nil || row == nil && !j.join.LeftOuter {
		return true, err
	}
	return true, j.results.EmitFinal(at, func() error { return j.join.emit(j.op, v, row, nil, j.out) })
}
