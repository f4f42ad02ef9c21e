package workingcopy

// The functions in this file read the memory of many entries in short loops, one level of pointers at a time, so that the processor's
// cache misses overlap.

// `touch` reads the given lines, some of which may be nil. Returning the sum keeps the compiler from removing the reads.
func touch(lines []*line) (sum uint32) {
	for _, l := range lines {
		if l != nil {
			sum += l.gen
		}
	}
	return sum
}

// Warm brings entries that were found a while ago back into the processor's cache. The result is meaningless, but the caller must
// keep the result, or the compiler removes the reads.
func Warm(entries []Entry) (sum uint32) {
	for _, e := range entries {
		sum += e.gen
	}
	return sum
}

// WarmValues is like Warm, but for values that are stored outside their entries. Call WarmValues after Warm.
func WarmValues(entries []Entry) (sum uint32) {
	var room [warmKeys]*overflow
	for len(entries) > 0 {
		some, apart := entries[:min(len(entries), warmKeys)], room[:0]
		for _, e := range some {
			if e.overflow != 0 {
				apart = append(apart, e.table.overflows.at(e.overflow))
			}
		}
		sum += touchValues(apart)
		entries = entries[len(some):]
	}
	return sum
}

// WarmKeys brings the values of `count` keys into the processor's cache, as far as the table has them. The store must not be
// co-partitioned.
func (t *Table) WarmKeys(count int, key func(int) []byte) {
	var hashRoom [warmKeys]uint32
	var lineRoom [warmKeys]*line
	x := t.of(0)
	for from := 0; from < count; from += warmKeys {
		hashes, lines := hashRoom[:min(warmKeys, count-from)], lineRoom[:0]
		for i := range hashes {
			hashes[i] = hashOf(key(from + i))
		}
		t.touched += x.touch(hashes)
		for _, h := range hashes {
			if n := x.seek(h); n != 0 {
				lines = append(lines, t.lines.at(n-1))
			}
		}
		t.touchChanged(lines)
	}
}

func touchValues(apart []*overflow) (sum uint32) {
	for _, o := range apart {
		sum += uint32(len(o.value))
	}
	for _, o := range apart {
		if n := len(o.value); n > 0 {
			sum += uint32(o.value[n-1])
		} else if o.detail != nil {
			sum += o.detail.usedAt
		}
	}
	return sum
}

// appendDetails appends the details of the given lines, some of which may be nil. The table must have rules.
func (t *Table) appendDetails(details []*detail, lines []*line) []*detail {
	for _, l := range lines {
		if l != nil && l.overflow != 0 {
			details = append(details, t.overflows.at(l.overflow).detail)
		}
	}
	return details
}

func touchDetails(details []*detail) (sum uint32) {
	for _, d := range details {
		if d != nil {
			sum += d.usedAt
		}
	}
	return sum
}

// WarmLastCells is like Warm, and also reads the last cell of each map. It takes every stride-th entry, up to warmKeys of them. Those
// entries must be maps of one table.
func WarmLastCells(entries []Entry, stride int) (sum uint32) {
	var lineRoom [warmKeys]*line
	var detailRoom [warmKeys]*detail
	var mapRoom [warmKeys]*cells
	var cellRoom [warmKeys]*cell
	lines, maps, last := lineRoom[:0], mapRoom[:0], cellRoom[:0]
	for i := 0; i < len(entries) && len(lines) < warmKeys; i += stride {
		lines = append(lines, entries[i].line)
	}
	sum = touch(lines)
	for _, d := range entries[0].table.appendDetails(detailRoom[:0], lines) {
		if d != nil && d.cells != nil {
			maps = append(maps, d.cells)
		}
	}
	for _, m := range maps {
		if n := len(m.chunks); n > 0 {
			last = append(last, &m.chunks[n-1][len(m.chunks[n-1])-1])
		}
	}
	for _, c := range last {
		sum += c.keyLen
	}
	for _, c := range last {
		if len(c.data) > 0 {
			sum += uint32(c.data[0])
		}
	}
	return sum
}
