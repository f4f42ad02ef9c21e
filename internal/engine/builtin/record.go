package builtin

import (
	"errors"

	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// Record is the input and output type of built-in operators. It is a list whose first element is a program's encoded value. The
// other elements are fields, which each operator defines for its input and its output.
type Record []byte

var errRecord = errors.New("a record of a built-in operator must be a list that starts with a value, and has no null elements")

// NewRecord returns a record without fields, in new memory.
func NewRecord(value []byte) Record { return statevalue.AppendElement(nil, value) }

// With appends a field to the record.
func (r Record) With(field []byte) Record { return statevalue.AppendElement(r, field) }

// Split returns the value and the fields, which point into the record.
func (r Record) Split() (value []byte, fields [][]byte, err error) {
	all, err := elements(nil, r)
	if err != nil || len(all) == 0 {
		return nil, nil, errRecord
	}
	return all[0], all[1:], nil
}

// elements appends the elements of a list to dst.
func elements(dst [][]byte, list []byte) ([][]byte, error) {
	for len(list) > 0 {
		e, rest, err := statevalue.NextElement(list, false)
		if err != nil {
			return nil, err
		}
		dst = append(dst, e.Value)
		list = rest
	}
	return dst, nil
}
