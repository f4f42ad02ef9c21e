package window

import (
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/state"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// PacksState is the map in which a join stores the values that it holds at a cut. A pack has values of one input and one key group, and
// is stored with the key of its first value. Its entry is:
//
//	key:   STATE:NUMBER, the state in which the values belong, and the number of the first value
//	value: the type of that state | for each value: number, 8 bytes | timestamp, 8 bytes | key | value
//
// Numbers are big endian. The type, keys and values each follow their length in 4 bytes.
//
// Each pack has a data-time timer at the end of time, by which the next attempt finds it. Its name is held:STATE:NUMBER:TIME:NUMBER. The
// values up to that time and number are used up.
const PacksState = "held-values"

// A `pack` identifies an entry of PacksState.
type pack struct {
	key, state string
	number     uint64
	// `done` is the place up to which the values are used up.
	done place
}

func (p *pack) name() string { return fmt.Sprintf("%s:%d", p.state, p.number) }

func (p *pack) timerName() string {
	timer := provisional.Timer{Kind: provisional.PackTimer, Pack: fmt.Sprintf("%s:%d:%d", p.name(), p.done.at, p.done.n)}
	return timer.Name()
}

// packOf returns the pack that a timer stands for, and false if the timer has another purpose.
func packOf(timer workingcopy.Timer) (p pack, found bool, err error) {
	parsed, err := provisional.ParseTimer(chain.FiringOf(timer, slot.DataTime).Timer)
	if err != nil || parsed.Kind != provisional.PackTimer {
		return p, false, err
	}
	var numbers string
	p.key = strings.Clone(timer.Key())
	p.state, numbers, _ = strings.Cut(strings.Clone(parsed.Pack), ":")
	if _, err := fmt.Sscanf(numbers, "%d:%d:%d", &p.number, &p.done.at, &p.done.n); err != nil {
		return p, false, fmt.Errorf("%w: the timer %q", errWindowState, timer.Name())
	}
	return p, true, nil
}

// packStore gives access to the packs of a join.
type packStore struct {
	op *chain.Operator
	// `apart` owns the state, so that the join does not look up an entry in it for each record.
	apart    *chain.Operator
	contents *state.Map[string, []byte]
	restored *unpacking
}

// openPacks declares PacksState. It returns nil while the job is planned, and if the job lacks the state.
func openPacks(op *chain.Operator) (s *packStore, err error) {
	rt := op.Runtime
	lacks := func(name string) bool { return rt != nil && !rt.HasState(op.UID, name) }
	if lacks(PacksState) || lacks(slot.TimerStates[slot.DataTime]) {
		return nil, nil
	}
	s = &packStore{op: op, apart: &chain.Operator{UID: op.UID, Keyed: true, Runtime: rt, Log: op.Log}}
	if s.contents, err = state.NewMap[string](s.apart, state.Spec[[]byte]{Name: PacksState}); err != nil {
		return nil, err
	}
	if rt == nil {
		op.States = append(op.States, s.apart.States...)
		return nil, nil
	}
	s.restored = &unpacking{packStore: s, inputs: map[string]unpackedInput{}}
	rt.AddPreparation(s.restored.step)
	return s, nil
}

// `use` makes the key of a pack the current key of the store.
func (s *packStore) use(p *pack) {
	s.apart.Current = append(s.apart.Current[:0], s.apart.Tables[0].Entry(0, []byte(p.key)))
}

func (s *packStore) put(p *pack, content []byte) error {
	s.use(p)
	s.setTimer(p, true)
	return s.contents.Put(p.name(), content)
}

func (s *packStore) remove(p *pack) error {
	s.use(p)
	s.setTimer(p, false)
	return s.contents.Remove(p.name())
}

// markDone records that the values of a pack are used up as far as `done`.
func (s *packStore) markDone(p *pack, done place) {
	s.setTimer(p, false)
	p.done = done
	s.setTimer(p, true)
}

func (s *packStore) setTimer(p *pack, set bool) {
	s.op.Time.SetTimer(slot.DataTime, s.op.Runtime.NewTimer(0, chain.EndOfTime, []byte(p.key), p.timerName()), set)
}

// typeOf returns the type of one of the join's states.
func (s *packStore) typeOf(name string) string {
	for _, d := range s.op.States {
		if d.GetName() == name {
			return d.GetType()
		}
	}
	return ""
}

const fieldLengthBytes = 4

func appendField(dst, field []byte) []byte {
	return append(binary.BigEndian.AppendUint32(dst, uint32(len(field))), field...)
}

// nextField is the inverse of appendField.
func nextField(b []byte) (field, rest []byte, err error) {
	if len(b) < fieldLengthBytes || uint64(binary.BigEndian.Uint32(b)) > uint64(len(b)-fieldLengthBytes) {
		return nil, nil, fmt.Errorf("%w: a pack is cut short", errWindowState)
	}
	end := fieldLengthBytes + int(binary.BigEndian.Uint32(b))
	return b[fieldLengthBytes:end], b[end:], nil
}

// packedValue is a value in a pack.
type packedValue struct {
	place
	key, value []byte
}

func (v *packedValue) appendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(dst, v.n)
	dst = binary.BigEndian.AppendUint64(dst, uint64(v.at))
	return appendField(appendField(dst, v.key), v.value)
}

// nextPacked is the inverse of appendTo.
func nextPacked(b []byte) (v packedValue, rest []byte, err error) {
	v.key, rest, err = nextField(b[min(len(b), 2*NumberBytes):])
	if err != nil {
		return v, nil, err
	}
	v.n = binary.BigEndian.Uint64(b)
	v.at = int64(binary.BigEndian.Uint64(b[NumberBytes:]))
	v.value, rest, err = nextField(rest)
	return v, rest, err
}
