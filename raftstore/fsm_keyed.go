package raftstore

import (
	"errors"
	"fmt"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/keyedstate/byentry"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
)

// keyedState lets the coordinator's machine control the keyed state. An impossible request, such as for a version of an unknown
// subtask, is a broken invariant. The violation is recorded, and halts the node.
type keyedState struct {
	store    *keyed.Store
	broken   error
	sections []keyedstate.Section
}

var _ coordinator.KeyedState = (*keyedState)(nil)

func (k *keyedState) must(err error) {
	if err != nil && k.broken == nil {
		k.broken = err
	}
}

// Create implements [coordinator.KeyedState].
func (k *keyedState) Create(subtask uint64, sp coordinator.Space) {
	k.must(k.store.Create(subtask, SpaceConfig(sp)))
}

// SpaceConfig converts the description of a subtask's keyed state for the memory backend or another state backend.
func SpaceConfig(sp coordinator.Space) keyedstate.SpaceConfig {
	cfg := keyedstate.SpaceConfig{Start: sp.KeyGroupStart, End: sp.KeyGroupEnd, NumGroups: sp.KeyGroups, CoPartitioned: sp.ByPartition}
	for _, s := range sp.States {
		cfg.States = append(cfg.States, KeyedState(s.ID, s.Descriptor, int64(s.MaxBytes)))
	}
	return cfg
}

// KeyedState converts a state descriptor to the configuration of keyed state. maxBytes limits the total size of the state's keys
// and values; 0 means no limit.
func KeyedState(id uint32, d *holdfastv1.StateDescriptor, maxBytes int64) keyedstate.StateConfig {
	c := keyedstate.StateConfig{
		ID: id, Type: keyedType(d), MaxBytes: maxBytes,
		TTLMs:         int64(min(d.GetTtl().GetTtlMs(), keyedstate.MaxTTLMs)),
		ReturnExpired: d.GetTtl().GetVisibility() == holdfastv1.TtlVisibility_TTL_VISIBILITY_RETURN_EXPIRED_IF_NOT_CLEANED_UP,
	}
	switch d.GetKind() {
	case holdfastv1.StateKind_STATE_KIND_LIST:
		c.Kind = keyedstate.KindList
	case holdfastv1.StateKind_STATE_KIND_MAP:
		c.Kind = keyedstate.KindMap
	}
	return c
}

func keyedType(d *holdfastv1.StateDescriptor) keyedstate.Type {
	switch {
	case len(d.GetMigrates()) > 0: // each value is prefixed with its type version
	case d.GetType() == "int64":
		return keyedstate.TypeInt64
	case d.GetType() == "float64":
		return keyedstate.TypeFloat64
	}
	return keyedstate.TypeOther
}

// Drop implements [coordinator.KeyedState].
func (k *keyedState) Drop(subtask uint64) { k.store.Drop(subtask) }

// Freeze implements [coordinator.KeyedState].
func (k *keyedState) Freeze(subtask, version uint64) { k.must(k.store.Freeze(subtask, version)) }

// DropVersion implements [coordinator.KeyedState].
func (k *keyedState) DropVersion(subtask, version uint64) {
	err := k.store.DropVersion(subtask, version)
	if !errors.Is(err, keyed.ErrUnknownVersion) && !errors.Is(err, keyed.ErrUnknownSpace) {
		k.must(err)
	}
}

// Restore implements [coordinator.KeyedState].
func (k *keyedState) Restore(subtask, version uint64) bool {
	err := k.store.Restore(subtask, version)
	if errors.Is(err, keyed.ErrUnknownVersion) {
		return false
	}
	k.must(err)
	return true
}

// Bytes implements [coordinator.KeyedState].
func (k *keyedState) Bytes(subtask uint64) uint64 { return uint64(k.store.TotalBytes(subtask)) }

// Apply implements [coordinator.KeyedState].
func (k *keyedState) Apply(subtask uint64, sections []*holdfastv1.FlushSection, timeMs int64, divide bool) *holdfastv1.Error {
	st, cfg, err := k.store.Subtask(subtask, 0)
	if err != nil {
		return FlushRefusal(err)
	}
	return FlushRefusal(byentry.New(st, cfg).Apply(k.columns(sections), timeMs, divide))
}

// Load implements [coordinator.KeyedState].
func (k *keyedState) Load(subtask uint64, sections []*holdfastv1.FlushSection) *holdfastv1.Error {
	return FlushRefusal(k.store.Load(subtask, k.columns(sections)))
}

// `columns` converts the sections of a flush to keyedstate sections. The result is valid until the next call.
func (k *keyedState) columns(sections []*holdfastv1.FlushSection) []keyedstate.Section {
	k.sections = k.sections[:0]
	for _, s := range sections {
		k.sections = append(k.sections, KeyedSection(s))
	}
	return k.sections
}

// KeyedSection converts a section of a flush frame to a keyedstate.Section. The result shares the frame's memory.
func KeyedSection(s *holdfastv1.FlushSection) keyedstate.Section {
	out := keyedstate.Section{
		StateID: s.StateId, KeyGroup: keyedstate.ByHash, Ops: s.Ops,
		KeyLengths: s.KeyLengths, Keys: s.Keys, ValueLengths: s.ValueLengths, Values: s.Values,
	}
	if s.KeyGroup != nil {
		out.KeyGroup = int64(*s.KeyGroup)
	}
	return out
}

// FlushRefusal converts an error of the keyed state to the reason that clients see.
func FlushRefusal(err error) *holdfastv1.Error {
	var large *keyedstate.StateTooLargeError
	var value *keyedstate.ValueTooLargeError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &large):
		return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_TOO_LARGE,
			fmt.Sprintf("it would hold %d bytes, its limit is %d; raise state.memory.max-size, or keep less", large.Bytes, large.Limit),
			"state_id", fmt.Sprint(large.StateID), "bytes", fmt.Sprint(large.Bytes), "limit", fmt.Sprint(large.Limit))
	case errors.As(err, &value):
		return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_VALUE_TOO_LARGE,
			fmt.Sprintf("the value of a key of %d bytes would have %d bytes, at most %d are allowed; keep less in one list or map, or use a longer key", value.KeyBytes, value.Bytes, value.Limit),
			"state_id", fmt.Sprint(value.StateID), "key_bytes", fmt.Sprint(value.KeyBytes), "bytes", fmt.Sprint(value.Bytes), "limit", fmt.Sprint(value.Limit), "key", value.Key)
	case errors.Is(err, keyedstate.ErrTableFull):
		return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_TOO_LARGE, err.Error())
	case errors.Is(err, keyedstate.ErrKeyTooLarge), errors.Is(err, keyedstate.ErrValueTooLarge):
		return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_VALUE_TOO_LARGE, err.Error())
	case errors.Is(err, keyedstate.ErrTypeMismatch):
		return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE, err.Error())
	}
	return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_PROTOCOL_VIOLATION, err.Error())
}
