package relational

import (
	"encoding/binary"
	"slices"
)

// spellings counts the forms of a value that are equal but not identical, such as 1.0 and 1.00. A result must show a form that
// the input still has. The forms are encoded rows, in sorted order.
type spellings []spelling

type spelling struct {
	row   string
	count int64
}

func (s *spellings) add(row []byte, weight int64) {
	all := *s
	if len(all) == 1 && all[0].count != -weight && all[0].row == string(row) {
		all[0].count += weight
		return
	}
	i := 0
	for i < len(all) && all[i].row < string(row) {
		i++
	}
	if i == len(all) || all[i].row != string(row) {
		all = slices.Insert(all, i, spelling{row: string(row)})
	}
	all[i].count += weight
	if all[i].count == 0 {
		all = slices.Delete(all, i, i+1)
	}
	*s = all
}

// first returns the form that results show, or "" if there is none.
func (s *spellings) first() string {
	if len(*s) == 0 {
		return ""
	}
	return (*s)[0].row
}

func (s *spellings) negative() bool {
	return slices.ContainsFunc(*s, func(one spelling) bool { return one.count < 0 })
}

func (s *spellings) append(dst []byte) []byte {
	dst = binary.AppendVarint(dst, int64(len(*s)))
	for _, one := range *s {
		dst = binary.AppendVarint(appendSized(dst, one.row), one.count)
	}
	return dst
}

func (s *spellings) merge(d *decoder) {
	for n := d.int(); n > 0 && d.err == nil; n-- {
		s.add(d.sized(), d.int())
	}
}
