package workingcopy

// line is what a table has of one key: one line of the processor's cache, so that a
// record finds what it needs with one look, and without a pointer, so that the garbage
// collector looks at none of them.
type line struct {
	// seq is the newest frame that carries a change of this entry.
	seq uint64
	// gen is the generation of the newest change that is in no frame yet, 0 if
	// there is none.
	gen   uint32
	group uint32
	// overflow and aside are numbers in the table's pools, 0 for none.
	overflow uint32
	aside    uint32
	key      [inlineKey]byte
	value    [inlineValue]byte
	keyLen   uint8 // beyond: the key is in the overflow
	valueLen uint8 // and the value
	found    bool
	loading  bool
	used     bool
	live     bool
}

const (
	inlineKey, inlineValue = 18, 16
	beyond                 = 0xff
	lineBytes              = 64
)

// overflow is what does not fit into a line.
type overflow struct {
	key, value []byte
	// detail is set where the table has rules; the value is there, then.
	detail *detail
}

// aside is what a seal holds where a newer change was made after it: a value, or of an
// entry with a detail a change.
type aside struct {
	value  []byte
	found  bool
	cost   int // what it counts for in Store.unflushed
	change *change
}

// What an entry costs: its line, its slots in the index, at their fullest and their
// emptiest, and its place in a list of changes; and what else it has beside bytes.
const (
	entryOverhead    = lineBytes + 16 + 8
	overflowOverhead = 56
	asideOverhead    = 48
)

// slabLines is how many lines are made at a time. They never move.
const slabLines = 256

// lines are those of a table, by number.
type lines struct {
	slabs []*[slabLines]line
	made  int
	free  []uint32
}

func (c *lines) at(n uint32) *line { return &c.slabs[n/slabLines][n%slabLines] }

// take returns an empty line.
func (c *lines) take() uint32 {
	if n := len(c.free); n > 0 {
		n := c.free[n-1]
		c.free = c.free[:len(c.free)-1]
		return n
	}
	if c.made == len(c.slabs)*slabLines {
		c.slabs = append(c.slabs, new([slabLines]line))
	}
	c.made++
	return uint32(c.made - 1)
}

func (c *lines) give(n uint32) {
	*c.at(n) = line{}
	c.free = append(c.free, n)
}

// pool has things by number, from 1 on. What is given back is taken again as it is. A
// pointer into it is valid until the next take.
type pool[T any] struct {
	all  []T
	free []uint32
}

func (p *pool[T]) take() uint32 {
	if n := len(p.free); n > 0 {
		last := p.free[n-1]
		p.free = p.free[:n-1]
		return last
	}
	var zero T
	p.all = append(p.all, zero)
	return uint32(len(p.all))
}

func (p *pool[T]) at(n uint32) *T { return &p.all[n-1] }

func (p *pool[T]) give(n uint32) { p.free = append(p.free, n) }
