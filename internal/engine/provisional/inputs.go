package provisional

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"math"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/state"
	"github.com/holdfast-io/holdfast/internal/stamp"
	"github.com/holdfast-io/holdfast/proto/resultflow"
)

// InputsState is the map in which an operator keeps the provisional inputs of a key. Its entries are, in big endian:
//
//	key:   time with its sign bit flipped, 8 bytes | origin, 16 bytes | number among the inputs of the origin, 4 bytes
//	value: version, 8 bytes | with number 0, how many inputs the origin has, 4 bytes | data
//
// All inputs of an origin have the same version. Releases up to 0.6.0 took inputs as final if there was no room, and stored the
// latest timestamp of those in the entry overflowKey.
const InputsState = resultflow.InputsState

const keyBytes, headBytes = 8 + len(stamp.Origin{}) + 4, 8 + 4

var overflowKey = []byte{0}

var errDamaged = errors.New("the stored provisional inputs are damaged")

// Input is a provisional value that is stored separately from the operator's final state.
type Input struct {
	Time    int64
	Origin  stamp.Origin
	Version uint64
	// Data holds the information that the operator needs to withdraw the value, or to fold the value into the operator's state.
	Data          []byte
	number, count uint32
}

func (in *Input) key() []byte {
	b := make([]byte, 0, keyBytes)
	b = binary.BigEndian.AppendUint64(b, uint64(in.Time)^1<<63)
	b = append(b, in.Origin[:]...)
	return binary.BigEndian.AppendUint32(b, in.number)
}

func (in *Input) value() []byte {
	b := make([]byte, 0, headBytes+len(in.Data))
	b = binary.BigEndian.AppendUint64(b, in.Version)
	b = binary.BigEndian.AppendUint32(b, in.count)
	return append(b, in.Data...)
}

func timeOf(key string) int64 { return int64(binary.BigEndian.Uint64([]byte(key[:8])) ^ 1<<63) }

// lastOrigin is higher than all other origins.
var lastOrigin = stamp.Origin(bytes.Repeat([]byte{0xff}, len(stamp.Origin{})))

// Inputs stores the provisional inputs of an operator separately until those inputs are final (rule U3). The methods apply to the
// current key.
type Inputs struct {
	op *chain.Operator
	// values is nil if the operator has no provisional inputs.
	values *state.Map[[]byte, []byte]
	index  *index
}

// OpenInputs declares the state for provisional inputs. An operator that receives no provisional values has this state only if an
// earlier version of the program declared the state.
func OpenInputs(op *chain.Operator) (*Inputs, error) {
	p := &Inputs{op: op}
	if op.Runtime != nil && !op.Runtime.HasState(op.UID, InputsState) {
		return p, nil
	}
	var err error
	if p.values, err = state.NewMap[[]byte](op, state.Spec[[]byte]{Name: InputsState}); err != nil {
		return nil, err
	}
	op.States[len(op.States)-1].OnlyIfRestored = !op.Node.Flow.HasProvisionalInput()
	if op.Runtime != nil {
		p.index = newIndex(op)
		op.Task.OnWithdrawal(op.Node, p.index.withdraw)
	}
	return p, nil
}

// Exist reports whether the operator has the state for provisional inputs, and so may have provisional inputs.
func (p *Inputs) Exist() bool { return p.index != nil }

// Expected reports whether the operator can get provisional values in this attempt.
func (p *Inputs) Expected() bool {
	return p.index != nil && p.op.Node.Flow.HasProvisionalInput()
}

// Admission says what an operator must do with the current value.
type Admission struct {
	// Outdated is set if a newer version has already arrived. The value must be ignored.
	Outdated bool
	// Late is set if the value revises a result that cannot be taken back.
	Late bool
	// Provisional is set if the value must be stored separately. Otherwise it is treated as final.
	Provisional bool
	// Replaced lists the inputs of older versions, which have been removed.
	Replaced []Input

	input Input
	// `first` is the stored input number 0 of the current value's version. The field is nil if the current value is itself input
	// number 0.
	first *Input
}

// Admit decides how to treat the current value, based on the value's label. The value is final once data time reaches `at`.
func (p *Inputs) Admit(at int64) (a Admission, err error) {
	label := p.op.Task.Label()
	s := label.GetStamp()
	if s == nil || p.index == nil || at <= p.op.Time.DataTime {
		return Admission{Late: label.IsRevision()}, nil
	}
	a.Provisional, a.input = true, Input{Time: at, Origin: s.Origin, Version: s.Version, count: 1}
	first, err := p.get(Input{Time: at, Origin: s.Origin})
	switch {
	case err != nil:
	case first == nil:
		var overflow int64
		overflow, err = p.overflowTime()
		a.Late = label.Revision && at <= overflow
		a.Provisional = !a.Late
	case first.Version > s.Version:
		return Admission{Outdated: true}, nil
	case first.Version == s.Version:
		a.first, a.input.number = first, first.count
	default:
		a.Replaced, err = p.takeOrigin(first)
	}
	return a, err
}

// admitFinal lets a final value be stored after the provisional inputs of its timestamp, under an origin that nobody withdraws.
func (p *Inputs) admitFinal(at int64) *Admission {
	origin := lastOrigin
	binary.BigEndian.PutUint64(origin[8:], p.op.Runtime.NextNumber())
	return &Admission{input: Input{Time: at, Origin: origin, count: 1}}
}

// Keep stores a provisional value that has been admitted.
func (p *Inputs) Keep(a *Admission, data []byte) error {
	a.input.Data = data
	switch err := p.values.Put(a.input.key(), a.input.value()); {
	case err != nil, len(a.Replaced) > 0: // the index already lists the key
		return err
	case a.first != nil:
		a.first.count++
		return p.values.Put(a.first.key(), a.first.value())
	}
	return p.index.add(a.input.Origin, a.input.Time)
}

func (p *Inputs) overflowTime() (int64, error) {
	b, found, err := p.values.Get(overflowKey)
	if err != nil || !found || len(b) != 8 {
		return math.MinInt64, err
	}
	return int64(binary.BigEndian.Uint64(b)), nil
}

// keysBetween returns the map keys of the inputs with timestamps between `from` and `to`, inclusive. It returns at most `most`
// keys.
func (p *Inputs) keysBetween(from, to int64, most int) (keys []string, err error) {
	if empty, err := p.index.isEmpty(); empty || err != nil {
		return nil, err
	}
	e, err := p.values.Whole()
	if err != nil {
		return nil, err
	}
	first := Input{Time: from}
	last := Input{Time: to, Origin: lastOrigin, number: math.MaxUint32}
	lastKey := last.key()
	for c := e.MapSeek(first.key()); c.Valid() && len(keys) < most && bytes.Compare(c.Key(), lastKey) <= 0; c = c.Next() {
		keys = append(keys, string(c.Key()))
	}
	return keys, nil
}

// `get` returns the stored input that has the same time, origin and number as the given input, or nil.
func (p *Inputs) get(in Input) (*Input, error) {
	if err := p.index.load(); err != nil {
		return nil, err
	}
	e, err := p.values.Whole()
	if err != nil {
		return nil, err
	}
	value, found := e.MapGet(string(in.key()))
	switch {
	case !found:
		return nil, nil
	case len(value) < headBytes:
		return nil, p.values.Wrap("read", errDamaged)
	}
	in.Version, in.count = binary.BigEndian.Uint64(value), binary.BigEndian.Uint32(value[8:])
	in.Data = bytes.Clone(value[headBytes:])
	return &in, nil
}

func (p *Inputs) read(keys []string) ([]Input, error) {
	inputs := make([]Input, 0, len(keys))
	for _, key := range keys {
		if len(key) != keyBytes {
			return nil, p.values.Wrap("read", errDamaged)
		}
		in, err := p.get(Input{Time: timeOf(key), Origin: stamp.Origin([]byte(key[8:])), number: binary.BigEndian.Uint32([]byte(key[keyBytes-4:]))})
		if err != nil {
			return nil, err
		}
		inputs = append(inputs, *in)
	}
	return inputs, nil
}

// takeOrigin removes and returns all inputs of an origin, starting with the given first input.
func (p *Inputs) takeOrigin(first *Input) ([]Input, error) {
	inputs := []Input{*first}
	for number := uint32(1); number < first.count; number++ {
		in, err := p.get(Input{Time: first.Time, Origin: first.Origin, number: number})
		if err != nil || in == nil {
			return nil, cmp.Or(err, p.values.Wrap("read", errDamaged))
		}
		inputs = append(inputs, *in)
	}
	return inputs, p.remove(inputs)
}

func (p *Inputs) remove(inputs []Input) error {
	for i := range inputs {
		if err := p.values.Remove(inputs[i].key()); err != nil {
			return err
		}
	}
	return nil
}

// Between returns the inputs with timestamps between `from` and `to`, inclusive, in timestamp order.
func (p *Inputs) Between(from, to int64) ([]Input, error) {
	if p.index == nil {
		return nil, nil
	}
	keys, err := p.keysBetween(from, to, math.MaxInt)
	if err != nil {
		return nil, err
	}
	return p.read(keys)
}

// FirstTime returns the earliest input timestamp between `from` and `to`, inclusive.
func (p *Inputs) FirstTime(from, to int64) (at int64, found bool, err error) {
	if p.index == nil {
		return 0, false, nil
	}
	keys, err := p.keysBetween(from, to, 1)
	if err != nil || len(keys) == 0 {
		return 0, false, err
	}
	return timeOf(keys[0]), true, nil
}

// lastThrough returns the last input at or before the given time, or nil.
func (p *Inputs) lastThrough(at int64) (*Input, error) {
	if p.index == nil {
		return nil, nil
	}
	if empty, err := p.index.isEmpty(); empty || err != nil {
		return nil, err
	}
	e, err := p.values.Whole()
	if err != nil {
		return nil, err
	}
	after := Input{Time: at, Origin: lastOrigin, number: math.MaxUint32}
	c := e.MapSeek(after.key()).Previous()
	if !c.Valid() || bytes.Equal(c.Key(), overflowKey) {
		return nil, nil
	}
	inputs, err := p.read([]string{string(c.Key())})
	if err != nil {
		return nil, err
	}
	return &inputs[0], nil
}

// Times returns the timestamps that have inputs, in order.
func (p *Inputs) Times() (times []int64, err error) {
	for from := int64(math.MinInt64); p.index != nil; {
		keys, err := p.keysBetween(from, math.MaxInt64-1, 1)
		if err != nil || len(keys) == 0 {
			return times, err
		}
		times = append(times, timeOf(keys[0]))
		from = timeOf(keys[0]) + 1
	}
	return nil, nil
}

// Any reports whether the key has inputs.
func (p *Inputs) Any() (bool, error) {
	if p.index == nil {
		return false, nil
	}
	keys, err := p.keysBetween(math.MinInt64, math.MaxInt64, 1)
	return len(keys) > 0, err
}

// count returns the approximate number of inputs that the key holds.
func (p *Inputs) count() (int, error) {
	if p.index == nil {
		return 0, nil
	}
	e, err := p.values.Whole()
	if err != nil {
		return 0, err
	}
	return e.MapLen(), nil
}

// Replace changes the data of a stored input.
func (p *Inputs) Replace(in Input, data []byte) error {
	in.Data = data
	return p.values.Put(in.key(), in.value())
}

// Forget removes inputs before they are final. Later withdrawals do not find those inputs.
func (p *Inputs) Forget(inputs []Input) error {
	for _, in := range inputs {
		if err := errors.Join(p.values.Remove(in.key()), p.index.remove(in.Origin, in.Time)); err != nil {
			return err
		}
	}
	return nil
}

// OnTimer must be called first for each timer of the operator. It removes and returns the inputs that the timer withdraws, or else
// the inputs that are final by the timer's time.
func (p *Inputs) OnTimer(t *Timer) (withdrawn, final []Input, err error) {
	if p.index == nil {
		return nil, nil, nil
	}
	if t.Kind == dropTimer {
		withdrawn, err = p.drop(t)
	} else if t.Time != slot.Earliest { // withdrawals may still be pending
		final, err = p.takeFinal(min(t.Time, p.op.Time.DataTime))
	}
	return withdrawn, final, err
}

func (p *Inputs) drop(t *Timer) ([]Input, error) {
	first, err := p.get(Input{Time: t.Subject, Origin: t.origin})
	if err != nil || first == nil || first.Version > t.version {
		return nil, err
	}
	return p.takeOrigin(first)
}

func (p *Inputs) takeFinal(through int64) ([]Input, error) {
	if empty, err := p.index.isEmpty(); empty || err != nil {
		return nil, err
	}
	overflow, err := p.overflowTime()
	if err == nil && overflow > math.MinInt64 && overflow <= through {
		err = p.values.Remove(overflowKey)
	}
	if err != nil {
		return nil, err
	}
	final, err := p.Between(math.MinInt64, through)
	if err != nil {
		return nil, err
	}
	return final, p.remove(final)
}
