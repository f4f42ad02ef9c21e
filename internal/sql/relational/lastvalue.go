package relational

import "bytes"

// lastValue keeps the value of the last key in memory, so that consecutive rows of one key share one read and one write. It implements Values.
type lastValue struct {
	Values
	// `key` is empty if there is no value in memory. The state lacks `data` while `changed` is set.
	key, data []byte
	changed   bool
}

// Get implements Values.
func (v *lastValue) Get(key []byte) ([]byte, error) {
	if !bytes.Equal(key, v.key) {
		if err := v.store(); err != nil {
			return nil, err
		}
		data, err := v.Values.Get(key)
		if err != nil {
			return nil, err
		}
		v.key = append(v.key[:0], key...)
		v.data = append(v.data[:0], data...)
	}
	return pack(v.data).orNil(), nil
}

// Put implements Values.
func (v *lastValue) Put(key, data []byte) error {
	if !bytes.Equal(key, v.key) {
		return v.Values.Put(key, data)
	}
	v.data = append(v.data[:0], data...)
	v.changed = true
	return nil
}

// store writes the value to the state. It may be called with nil.
func (v *lastValue) store() error {
	if v == nil || !v.changed {
		return nil
	}
	v.changed = false
	return v.Values.Put(v.key, pack(v.data).orNil())
}

// keepLast gives a bag with a pack for each key a lastValue, and otherwise returns nil.
func (b *bag) keepLast() *lastValue {
	packs, ok := b.layout.(*keyPacks)
	if !ok {
		return nil
	}
	last := &lastValue{Values: packs.packs}
	packs.packs = last
	return last
}
