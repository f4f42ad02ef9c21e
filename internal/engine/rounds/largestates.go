package rounds

import (
	"cmp"
	"errors"

	"github.com/holdfast-io/holdfast/internal/engine/state"
	"github.com/holdfast-io/holdfast/internal/statevalue"
)

const (
	// sentBytes is the size limit for a list or map in a call to a function that reads on demand. A larger one is omitted from the
	// call.
	sentBytes = 32 << 10
	// tripBytes is the cost of a round trip for one map entry, expressed as the number of bytes that could be sent in the same
	// time.
	tripBytes = 128 << 10
)

// StateOfKey identifies one state of one key in a batch, by state index and key index.
type StateOfKey struct{ State, Key int }

// errLarger aborts reading a list or map that exceeds the allowed size.
var errLarger = errors.New("the list or map is larger than allowed")

// addState adds a state of the current key to the batch, or notes that the state is omitted.
func (c *remoteFunction) addState(of StateOfKey) error {
	s, column := &c.states[of.State], &c.batch.States[of.State]
	if s.Value != nil {
		value, found, err := s.Read()
		if found {
			column.AddBytes(value)
		} else {
			column.Add(nil)
		}
		return err
	}
	from, most, err := len(column.Data), MaxCallBytes, errLarger
	if c.fn.ReadsOnDemand {
		most = sentBytes
	}
	if !c.fn.ReadsOnDemand || !c.op.Current[of.State].Divided() {
		column.Data, err = c.appendWhole(column.Data, of.State, most)
	}
	if errors.Is(err, errLarger) {
		if !c.fn.ReadsOnDemand {
			return errCallTooLarge
		}
		column.Data, c.batch.LeftOut, err = column.Data[:from], append(c.batch.LeftOut, of), nil
	}
	column.Lengths = append(column.Lengths, cmp.Or(int32(len(column.Data)-from), -1))
	return err
}

// appendWhole appends the current key's list or map to dst, unless the list or map is larger than `most` bytes.
func (c *remoteFunction) appendWhole(dst []byte, index, most int) ([]byte, error) {
	s, e := &c.states[index], c.op.Current[index]
	if s.List != nil && !e.Divided() && c.fn.States[index].GetTtl() == nil { // the working copy already has the encoding that a call needs
		switch list, found := e.Value(); {
		case !found:
			return dst, nil
		case len(list) > most:
			return dst, errLarger
		default:
			return append(dst, list...), nil
		}
	}
	limit := len(dst) + most
	err := s.Each(func(b []byte) error {
		if len(dst)+len(b) > limit {
			return errLarger
		}
		dst = statevalue.AppendElement(dst, b)
		return nil
	})
	return dst, err
}

// Read implements Effects. Once a call's round trips for single entries have cost about as much as sending the whole map, Read
// sends the whole map. A function that reads many entries is thus not much slower than a function that receives the whole map up
// front.
func (c *remoteFunction) Read(of StateOfKey, mapKey []byte) (value []byte, whole bool, err error) {
	s := &c.states[of.State]
	c.keys.use(of.Key)
	c.reads[of]++
	if n := c.reads[of]; mapKey != nil && (n == 1 || n&(n-1) != 0 || !fits(s, min(n*tripBytes, MaxCallBytes/2))) {
		value, found, err := s.Map.Get(mapKey)
		if found && value == nil {
			value = []byte{}
		}
		return value, false, err
	}
	if value, err = c.appendWhole(nil, of.State, MaxCallBytes); errors.Is(err, errLarger) {
		return nil, true, errCallTooLarge
	}
	return value, true, err
}

// `fits` reports whether the current key's map takes at most `most` bytes. It stops reading at that limit.
func fits(s *state.Raw, most int) bool {
	entries, err := s.Map.Entries()
	if err != nil {
		return false
	}
	for key, value := range entries {
		most -= len(key) + len(value) + 2*lengthBytes
		if most < 0 {
			return false
		}
	}
	return true
}

// lengthBytes is the size of the length prefix of each list element.
const lengthBytes = 4
