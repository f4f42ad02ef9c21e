package snapshots

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/keyedstate/byentry"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/canonical"
)

// `joined` merges several entries with the same key. Lists are concatenated, maps keep the newest value of each map key, and other
// states keep the last entry.
type joined struct {
	check   keyedstate.StateConfig
	max     int
	whole   bool // it has to be one value
	value   []byte
	entries map[string][]byte // map entries, each with its key and time
	size    int
}

func (j *joined) add(part []byte) error {
	switch j.check.Kind {
	case keyedstate.KindList:
		j.value = append(j.value, part...)
	case keyedstate.KindMap:
		if err := j.merge(part); err != nil {
			return err
		}
	default:
		j.value = part
	}
	if n := len(j.value) + j.size; n > j.max && j.whole {
		return fmt.Errorf("%w: the value of a key has %d bytes, but at most %d are allowed", ErrEntry, n, j.max)
	}
	return nil
}

// largeValues collects the rows of lists and maps that are too large to store as one value, for one state and key group. Most keys
// sort before all of these rows. A key that sorts after the rows (keyedstate.BehindRows) always has its value stored whole.
type largeValues struct {
	state, group uint32
	at           int // the state in the file
	rows         []record
}

func (l *largeValues) add(check keyedstate.StateConfig, key, value []byte) error {
	return byentry.Rows(check, key, value, func(key, value []byte) error {
		l.rows = append(l.rows, record{key: key, value: value})
		return nil
	})
}

func (l *largeValues) write(c *canonical.Writer) error {
	slices.SortFunc(l.rows, func(a, b record) int { return bytes.Compare(a.key, b.key) })
	for _, r := range l.rows {
		if err := c.Add(l.at, l.group, r.key, r.value); err != nil {
			return err
		}
	}
	l.rows = nil
	return nil
}

func (j *joined) merge(part []byte) error {
	if j.entries == nil {
		j.entries = map[string][]byte{}
	}
	for len(part) > 0 {
		e, rest, err := statevalue.NextEntry(part, j.check.TTLMs > 0)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrEntry, err)
		}
		j.size += len(e.Raw) - len(j.entries[string(e.Key)])
		j.entries[string(e.Key)], part = e.Raw, rest
	}
	return nil
}

func (j *joined) bytes() []byte {
	for _, k := range slices.Sorted(maps.Keys(j.entries)) {
		j.value = append(j.value, j.entries[k]...)
	}
	return j.value
}

// addUnkeyed adds an element of an operator list, or an entry of a broadcast map.
func (s *draftState) addUnkeyed(e *holdfastv1.StateEntry) error {
	n := s.bytes + len(e.Key) + len(e.Value)
	if n > coordinator.MaxOperatorState {
		return fmt.Errorf("%w: an operator state may have at most %d bytes", ErrEntry, coordinator.MaxOperatorState)
	}
	s.bytes = n
	if s.isBroadcast() {
		s.entries[string(e.Key)] = e.Value
	} else {
		s.content = statevalue.AppendElement(s.content, e.Value)
	}
	return nil
}

func (s *draftState) isBroadcast() bool {
	return s.operator.GetMode() == holdfastv1.OperatorStateMode_OPERATOR_STATE_MODE_BROADCAST
}

// `dealt` returns each subtask's part of an operator state that the program sent: a share of a list, or the whole map. A union list
// goes entirely to one subtask, because a restore gives every subtask the elements of all subtasks.
func (s *draftState) dealt(uid string, subtasks int) ([][]byte, error) {
	for _, k := range slices.Sorted(maps.Keys(s.entries)) {
		s.content = statevalue.AppendEntry(s.content, []byte(k), s.entries[k])
	}
	s.entries = nil
	if err := coordinator.CheckOperatorStateContent(s.operator, s.content); err != nil {
		return nil, fmt.Errorf("%w: state %q: %w", ErrEntry, s.operator.Name, err)
	}
	out := make([][]byte, subtasks)
	if s.operator.Mode == holdfastv1.OperatorStateMode_OPERATOR_STATE_MODE_UNION {
		out[0] = s.content
		return out, nil
	}
	all := []*holdfastv1.OperatorStates{{States: []*holdfastv1.OperatorStateContent{{OperatorUid: uid, State: s.operator, Content: s.content}}}}
	shares, err := coordinator.DistributeOperatorStates([]coordinator.DeclaredOperatorState{{OperatorUID: uid, Descriptor: s.operator}}, all, subtasks)
	if err != nil {
		return nil, err
	}
	for i, share := range shares {
		if len(share) > 0 {
			out[i] = share[0].Content
		}
	}
	return out, nil
}

// writeUnkeyed writes o's operator states, both the states retained from the base snapshot and the states that the program sent.
func (d *Draft) writeUnkeyed(ctx context.Context, to Target, o *draftOperator, subtasks []*holdfastv1.SubtaskSnapshot) error {
	uid := o.Operator.Uid
	has := make([]*holdfastv1.OperatorStates, len(subtasks))
	if o.base != nil {
		all, err := d.cfg.Base.OperatorStates(ctx, uid)
		if err != nil {
			return forGood(err)
		}
		for i, one := range all {
			has[i] = &holdfastv1.OperatorStates{}
			for _, s := range one.GetStates() {
				name := s.GetState().GetName()
				kept := slices.ContainsFunc(o.Operator.OperatorStates, func(d *holdfastv1.OperatorStateDescriptor) bool { return d.Name == name })
				if s.OperatorUid == uid && kept && o.place(name) < 0 {
					has[i].States = append(has[i].States, s)
				}
			}
		}
	}
	for _, s := range o.sent {
		if s.operator == nil {
			continue
		}
		dealt, err := s.dealt(uid, len(subtasks))
		if err != nil {
			return err
		}
		for i, content := range dealt {
			if has[i] == nil {
				has[i] = &holdfastv1.OperatorStates{}
			}
			has[i].States = append(has[i].States, &holdfastv1.OperatorStateContent{OperatorUid: uid, State: s.operator, Content: content})
		}
	}
	for i, one := range has {
		packed, err := packOwn(one, uid)
		if err != nil || packed == nil {
			if err != nil {
				return err
			}
			continue
		}
		name := fileName(o.Operator, int(o.number), i) + operatorStateSuffix
		h, err := storage.PutHandle(ctx, to.Files, name, to.Inline, to.Retry, func(w io.Writer) error {
			_, err := w.Write(packed)
			return err
		})
		if err != nil {
			return err
		}
		subtasks[i].OperatorState = h.Proto()
	}
	return nil
}

// baseOutput implements [Source] for the unpublished output of a base snapshot.
type baseOutput struct {
	Source
	cfg DraftConfig
}

// Output implements [Source].
func (b baseOutput) Output(ctx context.Context, u *holdfastv1.OutputUnit) (io.ReadCloser, error) {
	return OpenOutput(ctx, b.cfg.Registry, b.cfg.Base.files, u)
}
