package storage

import (
	"context"
	"sync/atomic"
	"time"
)

// Meter measures the progress of a restore or an upload. A context carries the Meter, which counts the bytes of every handle that
// is read or written with that context. All methods may be called concurrently, and the counting methods do nothing on a nil Meter.
type Meter struct {
	began                         time.Time
	bytes, total, entries, others atomic.Uint64
}

// NewMeter returns a meter that starts now.
func NewMeter() *Meter { return &Meter{began: time.Now()} }

type meterKey struct{}

// WithMeter returns a context that carries m.
func WithMeter(ctx context.Context, m *Meter) context.Context {
	return context.WithValue(ctx, meterKey{}, m)
}

// MeterOf returns the meter of a context, or nil.
func MeterOf(ctx context.Context) *Meter {
	m, _ := ctx.Value(meterKey{}).(*Meter)
	return m
}

// Restart resets the byte and entry counts to 0. `total` is the expected number of bytes, or 0 if that number is unknown.
func (m *Meter) Restart(total uint64) {
	if m != nil {
		m.others.Add(m.bytes.Swap(0) + m.entries.Swap(0))
		m.total.Store(total)
	}
}

func (m *Meter) addBytes(n int) {
	if m != nil {
		m.bytes.Add(uint64(n))
	}
}

// AddEntry counts an entry that was loaded into a state.
func (m *Meter) AddEntry() {
	if m != nil {
		m.entries.Add(1)
	}
}

// Step counts other work, such as an entry that was skipped.
func (m *Meter) Step() {
	if m != nil {
		m.others.Add(1)
	}
}

// Reading holds the values of a Meter at one moment.
type Reading struct {
	Bytes, TotalBytes, Entries uint64
	// Steps increases whenever any kind of work is done, and never otherwise.
	Steps   uint64
	Elapsed time.Duration
}

// Read returns the current reading.
func (m *Meter) Read() Reading {
	r := Reading{Bytes: m.bytes.Load(), TotalBytes: m.total.Load(), Entries: m.entries.Load(), Elapsed: time.Since(m.began)}
	r.Steps = r.Bytes + r.Entries + m.others.Load()
	return r
}
