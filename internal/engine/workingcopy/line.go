package workingcopy

// A `line` holds a table's data for one key. It fills exactly one CPU cache line, so that a record needs a single memory access. A
// line has no pointers, so the garbage collector does not scan lines.
type line struct {
	// seq is the newest frame that carries a change of this entry.
	seq uint64
	// gen is the generation of the newest change that is not in a frame yet, or 0 if there is none.
	gen   uint32
	group uint32
	// `overflow` and `aside` are indexes into the table's pools, or 0 for none.
	overflow uint32
	aside    uint32
	key      [inlineKey]byte
	value    [inlineValue]byte
	keyLen   uint8 // the constant `beyond` means that the key is in the overflow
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

// An `overflow` holds the data that does not fit into a line.
type overflow struct {
	key, value []byte
	// `detail` is set if the table has rules. The detail then holds the value.
	detail *detail
}

// An `aside` holds the sealed version of an entry that has changed again since the seal. That version is a value or, for an entry
// with a detail, a change.
type aside struct {
	value  []byte
	found  bool
	cost   int // its contribution to Store.unflushed
	change *change
}

// The memory overhead of an entry, in addition to its key and value. entryOverhead covers the line, the entry's share of the index,
// and the entry's place in a list of changes. The other constants apply to entries with an overflow or an aside.
const (
	entryOverhead    = lineBytes + 16 + 8
	overflowOverhead = 56
	asideOverhead    = 48
)

// slabLines is how many lines are allocated at a time. Lines never move.
const slabLines = 256

// `lines` holds the lines of a table, by number.
type lines struct {
	slabs []*[slabLines]line
	made  int
	free  []uint32
}

func (c *lines) at(n uint32) *line { return &c.slabs[n/slabLines][n%slabLines] }

// `take` returns an empty line.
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

// A `pool` holds objects by number, starting at 1. A freed object is reused without being cleared. Objects never move.
type pool[T any] struct {
	slabs []*[slabLines]T
	made  uint32
	free  []uint32
}

func (p *pool[T]) take() uint32 {
	if n := len(p.free); n > 0 {
		last := p.free[n-1]
		p.free = p.free[:n-1]
		return last
	}
	if p.made%slabLines == 0 {
		p.slabs = append(p.slabs, new([slabLines]T))
	}
	p.made++
	return p.made
}

func (p *pool[T]) at(n uint32) *T { return &p.slabs[(n-1)/slabLines][(n-1)%slabLines] }

func (p *pool[T]) give(n uint32) { p.free = append(p.free, n) }
