package snapshots

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/jobspec"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/keyedstate/byentry"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
)

// Evolution converts the values of a state in a snapshot to the form that a job declares. It adds or removes the timestamps of a
// TTL, widens int64 to float64, and prepends the type version to values that a migration may have to convert.
// [jobspec.CheckRestorable] must have accepted the two descriptors. An Evolution is not safe for concurrent use.
type Evolution struct {
	was, now layout
	takenMs  int64 // when the snapshot was taken
	nowMs    int64
	scratch  []byte
}

// layout describes how the values of a state are encoded.
type layout struct {
	types jobspec.Typed
	kind  statevalue.Kind
	ttl   int64 // in ms; 0 means that values have no timestamps
}

func (l layout) timed() bool     { return l.ttl > 0 }
func (l layout) versioned() bool { return len(l.types.GetMigrates()) > 0 }

func layoutOf(d *holdfastv1.StateDescriptor) layout {
	l := layout{types: d, ttl: int64(min(d.GetTtl().GetTtlMs(), math.MaxInt64))}
	switch d.GetKind() {
	case holdfastv1.StateKind_STATE_KIND_LIST:
		l.kind = statevalue.List
	case holdfastv1.StateKind_STATE_KIND_MAP:
		l.kind = statevalue.Map
	}
	return l
}

// NewEvolution returns the conversion between two descriptors, or nil if both store values in the same way. takenMs is when the
// snapshot was taken, and nowMs is the timestamp for values that had none.
func NewEvolution(was, now *holdfastv1.StateDescriptor, takenMs, nowMs int64) *Evolution {
	return newEvolution(layoutOf(was), layoutOf(now), takenMs, nowMs)
}

func newEvolution(was, now layout, takenMs, nowMs int64) *Evolution {
	e := &Evolution{was: was, now: now, takenMs: takenMs, nowMs: nowMs}
	if was.timed() != now.timed() || was.versioned() != now.versioned() || e.widens(was.types.GetTypeVersion()) {
		return e
	}
	for _, m := range was.types.GetMigrates() {
		if e.widens(m.GetTypeVersion()) {
			return e
		}
	}
	return nil
}

func (e *Evolution) widens(version uint32) bool {
	to := jobspec.TypeOf(e.now.types, version)
	if !e.now.versioned() {
		to = e.now.types.GetType()
	}
	return jobspec.Widens(jobspec.TypeOf(e.was.types, version), to)
}

// Stored converts one stored value. The result is valid until the next call. `found` is false if the value must be dropped. That is
// the case if the value had already expired when the snapshot was taken, and the job no longer has a TTL that would hide the value.
// A malformed value yields backend.ErrDamaged.
func (e *Evolution) Stored(stored []byte) (value []byte, found bool, err error) {
	out := e.scratch[:0]
	for rest := stored; ; {
		if out, rest, err = e.part(out, rest); err != nil {
			return nil, false, fmt.Errorf("%w: a value of a state: %w", backend.ErrDamaged, err)
		}
		if len(rest) == 0 {
			break
		}
	}
	e.scratch = out
	return out, len(out) > 0 || e.now.kind == statevalue.Value && !e.expired(stored), nil
}

// `expired` reports whether a value's timestamp has expired and the value must be dropped.
func (e *Evolution) expired(stored []byte) bool {
	if !e.was.timed() || e.now.timed() {
		return false
	}
	at, _, err := statevalue.Time(stored)
	return err == nil && statevalue.Expired(at, e.was.ttl, e.takenMs)
}

// `part` converts a value, or the first element or entry of a list or map, and appends the result to dst.
func (e *Evolution) part(dst, stored []byte) (out, rest []byte, err error) {
	at := e.nowMs
	var key, value []byte
	switch e.was.kind {
	case statevalue.List:
		var x statevalue.Element
		x, rest, err = statevalue.NextElement(stored, e.was.timed())
		value = x.Value
	case statevalue.Map:
		var x statevalue.Entry
		x, rest, err = statevalue.NextEntry(stored, e.was.timed())
		key, value = x.Key, x.Value
	default:
		value = stored
		if e.was.timed() {
			_, value, err = statevalue.Time(stored)
		}
	}
	if err != nil || e.expired(stored) {
		return dst, rest, err
	}
	if e.was.timed() {
		at, _, _ = statevalue.Time(stored)
	}
	if e.now.timed() {
		dst = statevalue.AppendTime(dst, at)
	}
	if e.was.kind == statevalue.Map {
		dst = append(binary.LittleEndian.AppendUint32(dst, uint32(len(key))), key...)
	}
	if e.was.kind == statevalue.Value {
		dst, err = e.typed(dst, value)
		return dst, nil, err
	}
	length := len(dst)
	if dst, err = e.typed(binary.LittleEndian.AppendUint32(dst, 0), value); err == nil {
		binary.LittleEndian.PutUint32(dst[length:], uint32(len(dst)-length-4))
	}
	return dst, rest, err
}

// `typed` converts the typed payload of a value, and appends the result to dst.
func (e *Evolution) typed(dst, value []byte) ([]byte, error) {
	version := e.was.types.GetTypeVersion()
	if e.was.versioned() {
		var err error
		if version, value, err = statevalue.Version(value); err != nil {
			return dst, err
		}
	}
	if e.now.versioned() {
		dst = statevalue.AppendVersion(dst, version)
	}
	if !e.widens(version) {
		return append(dst, value...), nil
	}
	if len(value) != statevalue.NumberBytes {
		return dst, fmt.Errorf("%w: an int64 value has %d bytes instead of 8", statevalue.ErrMalformed, len(value))
	}
	number := float64(int64(binary.LittleEndian.Uint64(value)))
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(number)), nil
}

// Evolve converts entries to the form in which a job declares the entries' states. States without an Evolution are unchanged.
func Evolve(es backend.Entries, by map[uint32]*Evolution) backend.Entries {
	if len(by) == 0 {
		return es
	}
	return &evolved{Entries: es, by: by}
}

// evolved implements [backend.Entries].
type evolved struct {
	backend.Entries
	by    map[uint32]*Evolution
	entry backend.Entry
	err   error
}

// Next implements [backend.Entries].
func (e *evolved) Next() bool {
	for e.err == nil && e.Entries.Next() {
		e.entry = e.Entries.Entry()
		change := e.by[e.entry.StateID]
		if change == nil {
			return true
		}
		if change.was.kind == statevalue.Value && keyedstate.IsRow(e.entry.Key) {
			e.err = fmt.Errorf("%w: a state has a value of more than 128 KiB, so its type or TTL cannot be changed automatically: write a savepoint with the converted values", backend.ErrDamaged)
			return false
		}
		if byentry.IsHead(e.entry.Key) {
			e.entry.Value = byentry.HeadAs(e.entry.Value, change.was.timed(), change.now.timed())
			return true
		}
		var found bool
		if e.entry.Value, found, e.err = change.Stored(e.entry.Value); found && e.err == nil {
			return true
		}
	}
	return false
}

// Entry implements [backend.Entries].
func (e *evolved) Entry() backend.Entry { return e.entry }

// Err implements [backend.Entries].
func (e *evolved) Err() error {
	if e.err != nil {
		return e.err
	}
	return e.Entries.Err()
}

// EvolveOperatorStates converts the operator states of subtasks to the form that a job declares. States that the job lacks, or declares
// unchanged, stay as they are.
func EvolveOperatorStates(all []*holdfastv1.OperatorStates, declared []coordinator.DeclaredOperatorState) error {
	for _, one := range all {
		for _, s := range one.GetStates() {
			for _, d := range declared {
				if s.GetOperatorUid() != d.OperatorUID || s.GetState().GetName() != d.Descriptor.GetName() {
					continue
				}
				e := newEvolution(operatorLayout(s.State), operatorLayout(d.Descriptor), 0, 0)
				if e == nil || len(s.Content) == 0 {
					continue
				}
				content, _, err := e.Stored(s.Content)
				if err != nil {
					return fmt.Errorf("%s: %w", d, err)
				}
				s.State, s.Content = d.Descriptor, content
			}
		}
	}
	return nil
}

func operatorLayout(d *holdfastv1.OperatorStateDescriptor) layout {
	l := layout{types: d, kind: statevalue.List}
	if d.GetMode() == holdfastv1.OperatorStateMode_OPERATOR_STATE_MODE_BROADCAST {
		l.kind = statevalue.Map
	}
	return l
}
