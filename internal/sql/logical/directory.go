package logical

import (
	"hash/maphash"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// A Directory finds the items of a long list by an expression that each item has.
type Directory map[uint64][]int

// Place returns the position of the first item that fits, among those with an expression like e, which may be nil. Otherwise it notes
// and returns `next`.
func (d Directory) Place(e *planv1.Expr, next int, fits func(position int) bool) int {
	hash := hashOf(e)
	for _, i := range d[hash] {
		if fits(i) {
			return i
		}
	}
	d[hash] = append(d[hash], next)
	return next
}

// Intern is like the function Intern, for a list whose items the directory has noted.
func (d Directory) Intern(all *[]*planv1.Expr, e *planv1.Expr) int {
	i := d.Place(e, len(*all), func(i int) bool { return Equal(e, (*all)[i]) })
	if i == len(*all) {
		*all = append(*all, e)
	}
	return i
}

var hashSeed = maphash.MakeSeed()

// hashOf returns the same number for expressions that are Equal.
func hashOf(e *planv1.Expr) uint64 {
	column, _ := ColumnOf(e)
	hash := maphash.Comparable(hashSeed, [...]uint64{uint64(column), uint64(e.GetCall().GetFunction()), maphash.Bytes(hashSeed, e.GetConstant())})
	for _, argument := range Arguments(e) {
		hash = maphash.Comparable(hashSeed, [...]uint64{hash, hashOf(argument)})
	}
	return hash
}
