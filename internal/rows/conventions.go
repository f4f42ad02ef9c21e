package rows

import (
	"bytes"
	"fmt"
	"hash/fnv"
	"iter"
	"strings"
)

// Way is one of the two readings of an ambiguous value, or a set of them.
type Way uint16

// The ways to read a number such as 1.250, a date such as 03.04.2026, and another spelling of a column's name.
const (
	DecimalPoint          Way = 1
	DecimalComma          Way = 2
	DayFirst              Way = 1
	MonthFirst            Way = 2
	sameField, otherField Way = 1, 2
)

// Facts say what is known about one ambiguity. They are stored in checkpoints. The two lowest bits have the ways that unambiguous values
// have shown, the next two the ways in which ambiguous values were read, and the fifth is set if such a value has failed.
type Facts uint16

const (
	bothWays          = 3
	chosenShift       = 2
	undecided   Facts = 16
	// maxConventions limits the memory that input can claim.
	maxConventions = 4096
)

// Convention follows one ambiguity of one column through a source (rule 8). Its methods do nothing if it is nil.
type Convention struct {
	facts Facts
	all   *Conventions
	// `conflict` has no reason until a reader has asked for the convention.
	conflict Mismatch
}

// Show notes a value that can be read in only one way.
func (c *Convention) Show(w Way) { c.note(Facts(w)) }

// Choose notes the way in which an ambiguous value is read, which is 0 if the value fails.
func (c *Convention) Choose(w Way) {
	facts := Facts(w) << chosenShift
	if w == 0 {
		facts = undecided
	}
	c.note(facts)
}

func (c *Convention) note(f Facts) {
	if c != nil && c.facts&f != f {
		c.add(f)
	}
}

func (c *Convention) add(f Facts) {
	c.facts |= f
	c.all.changes++
	c.all.inDoubt = c.all.inDoubt || c.facts > bothWays
	if c.all.conflict == nil {
		c.all.conflict = c.Conflict()
	}
}

// Shown returns the ways that the source's values have shown.
func (c *Convention) Shown() Way {
	if c == nil {
		return 0
	}
	return Way(c.facts & bothWays)
}

// Conflict returns a *Mismatch if an ambiguous value was read in one way, while the source also has the other.
func (c *Convention) Conflict() error {
	if c == nil || c.conflict.Reason == "" {
		return nil
	}
	if chosen := Way(c.facts>>chosenShift) & bothWays; chosen == 0 || chosen|c.Shown() != bothWays {
		return nil
	}
	return &c.conflict
}

// Fills reports whether a field with another spelling of a column's name fills that column. `exact` is the value under the exact name in
// the same object, or nil. An object with two different values shows that the names are two fields. Any error is a *Rejection.
func (c *Convention) Fills(other, exact Value) (bool, error) {
	switch {
	case exact == nil && c.Shown() == 0:
		c.Choose(sameField)
		return true, nil
	case exact == nil || bytes.Equal(other, exact):
		return false, nil
	}
	c.Show(otherField)
	if c.Conflict() != nil {
		return false, &Rejection{Reason: c.conflict.Reason}
	}
	return false, nil
}

// Conventions holds the conventions of one source for one goroutine. The zero value is empty.
type Conventions struct {
	byKey    map[uint64]*Convention
	conflict error
	inDoubt  bool
	changes  int
}

// Separator returns the convention for the decimal separator of a column.
func (cs *Conventions) Separator(column string) *Convention {
	return cs.of("separator", column, "the source has both decimal points and decimal commas, so a number such as 1.250 is ambiguous; "+
		"set decimal-separator, or read each notation with a source of its own")
}

// DateOrder returns the convention for the order of day and month in a column.
func (cs *Conventions) DateOrder(column string) *Convention {
	return cs.of("date", column, "the source has dates with the day first and with the month first, so a date such as 03.04.2026 is ambiguous; "+
		"set date-order, or read each notation with a source of its own")
}

// Spelling returns the convention for a name that differs from a column's only in its spelling. `columns` has the names of the column and
// its siblings.
func (cs *Conventions) Spelling(columns []string, column, name string) *Convention {
	return cs.of(name+"\x00"+strings.Join(columns, "\x00"), column, fmt.Sprintf("earlier records have filled it from %.100q, which has turned out "+
		"to be another field; declare %.100[1]q as well, so that each name fills only its own field", name))
}

// `of` returns the convention of a column for the ambiguity with the given name, or nil if cs is nil or full.
func (cs *Conventions) of(ambiguity, column, reason string) *Convention {
	if cs == nil {
		return nil
	}
	key := fnv.New64a()
	key.Write([]byte(ambiguity + "\x00" + column))
	c := cs.at(key.Sum64())
	if c != nil && c.conflict.Reason == "" {
		c.conflict = Mismatch{column, reason}
		c.add(0)
	}
	return c
}

func (cs *Conventions) at(key uint64) *Convention {
	if cs.byKey == nil {
		cs.byKey = map[uint64]*Convention{}
	}
	if cs.byKey[key] == nil && len(cs.byKey) < maxConventions {
		cs.byKey[key] = &Convention{all: cs}
	}
	return cs.byKey[key]
}

// Conflict returns the first conflict of a convention that a reader has asked for, or nil.
func (cs *Conventions) Conflict() error { return cs.conflict }

// InDoubt reports whether the source has had an ambiguous value.
func (cs *Conventions) InDoubt() bool { return cs.inDoubt }

// Changes returns a number that grows whenever a fact is added.
func (cs *Conventions) Changes() int { return cs.changes }

// All yields the facts of each convention that has any, by a key that is the same in all releases.
func (cs *Conventions) All() iter.Seq2[uint64, Facts] {
	return func(yield func(uint64, Facts) bool) {
		for key, c := range cs.byKey {
			if c.facts != 0 && !yield(key, c.facts) {
				return
			}
		}
	}
}

// Restore adds facts that All has yielded.
func (cs *Conventions) Restore(key uint64, f Facts) { cs.at(key).note(f) }

// Learn adds what the values of other input have shown, but not how that input was read.
func (cs *Conventions) Learn(other *Conventions) {
	for key, from := range other.byKey {
		if c := cs.at(key); c != nil {
			if c.conflict.Reason == "" {
				c.conflict = from.conflict
			}
			c.add(from.facts & bothWays)
		}
	}
}
