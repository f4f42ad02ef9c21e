package pgsource

import (
	"maps"
	"slices"
)

// A shape is the part of a table's catalog entries that the source compares over time, to find changes that are not decoded (P8).
// Shapes are in checkpoints, and are replaced rather than changed.
type shape struct {
	OID uint32   `json:"oid"`
	Key []string `json:"key"`
	// Member is the version of the table's entry in the publication.
	Member  string                `json:"member"`
	Columns map[string]columnMark `json:"columns"`
	Parts   map[uint32]partMark   `json:"parts"`
	// Types holds the versions of the table's type marks, by their ids.
	Types map[string]string `json:"types"`
	// Edits is as in `table`.
	Edits int64 `json:"edits,omitempty"`
}

type columnMark struct {
	Number  int    `json:"n"`
	Version string `json:"v"`
}

type partMark struct {
	File uint32 `json:"f"`
	// Link is empty for the table itself, and for a partition that so far only the slot has mentioned, or that is in doubt.
	Link string `json:"l"`
}

func shapeOf(t *table, member string) *shape {
	s := &shape{OID: t.OID, Key: t.Key, Member: member, Columns: map[string]columnMark{}, Parts: map[uint32]partMark{}, Types: map[string]string{}}
	s.Edits = t.Edits
	for _, m := range t.Types {
		s.Types[m.ID] = m.Version
	}
	for _, c := range t.Columns {
		s.Columns[c.Name] = columnMark{c.Number, c.Version}
	}
	for _, p := range t.Parts {
		s.Parts[p.OID] = partMark{p.File, p.Link}
	}
	return s
}

// withPartition returns the shape with a partition. A partition whose changes the slot has delivered gets an empty mark, so that it is
// missed if it is dropped before the next look at the catalog.
func (s *shape) withPartition(oid uint32, mark partMark) *shape {
	with := *s
	with.Parts = maps.Clone(s.Parts)
	with.Parts[oid] = mark
	return &with
}

// compare returns the gap between the former shape of a table and the table now, or nil.
func (c *config) compare(was *shape, t *table) *gap {
	switch {
	case was.OID != t.OID:
		return gapOf(gapReplaced, "%s is not the table that the job has read: that table was dropped or renamed", t.Name)
	case !slices.Equal(was.Key, t.Key):
		return gapOf(gapKey, "the key of %s has changed from %q to %q", t.Name, was.Key, t.Key)
	}
	if g := c.missingColumnGap(was, t); g != nil {
		return g
	}
	for _, m := range t.Types {
		if version, known := was.Types[m.ID]; known && version != m.Version && c.reads(t, m.Column) {
			return gapOf(gapType, "the type %s was altered, which changes values in the column %q of %s without changes of rows", m.Type, m.Column, t.Name)
		}
	}
	if g := c.plannedGap(was, t); g != nil {
		return g
	}
	altered := false
	for _, col := range t.Columns {
		mark, known := was.Columns[col.Name]
		switch {
		case !c.reads(t, col.Name):
		case known && mark.Number != col.Number:
			return gapOf(gapColumn, "the column %q of %s was replaced by another column of that name", col.Name, t.Name)
		case !known && col.Filled && !was.hasNumber(col.Number):
			return gapOf(gapColumn, "the column %q was added to %s with a default, which the existing rows got without a change", col.Name, t.Name)
		case mark.Version != col.Version:
			altered = true
		}
	}
	return c.compareParts(was, t, altered)
}

// missingColumnGap returns a gap if a field of the program has lost its column, and would be null from now on. `was` may be nil.
func (c *config) missingColumnGap(was *shape, t *table) *gap {
	if was == nil || c.fields == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(was.Columns)) {
		if !c.wanted(name) || slices.ContainsFunc(t.columnNames(), sameColumn(name)) {
			continue
		}
		i := slices.IndexFunc(t.Columns, func(now column) bool { return now.Number == was.Columns[name].Number })
		if i < 0 {
			return gapOf(gapColumnMissing, "the column %q of %s was dropped, but the program's rows have the field %[1]q; remove the field in a new version "+
				"of the program", name, t.Name)
		}
		if now := t.Columns[i].Name; !c.wanted(now) || len(c.spec.Topics) == 1 { // with several tables, the field may serve another one
			return gapOf(gapColumnMissing, "the column %q of %s was renamed to %q, but the program's rows have the field %[1]q; rename the field in a new "+
				"version of the program, or run: ALTER TABLE %[2]s RENAME %[4]s TO %s;", name, t.Name, now, quote(now), quote(name))
		}
	}
	return nil
}

// hasNumber reports whether the shape has a column with the given number, under any name.
func (s *shape) hasNumber(number int) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(s.Columns)), func(m columnMark) bool { return m.Number == number })
}

// compareParts is the part of `compare` for files and partitions. `altered` is set if a column that the source reads is new or
// altered. Without that, a new file comes from VACUUM FULL, CLUSTER or TRUNCATE, and the slot reports the last of these, except for a
// partition.
func (c *config) compareParts(was *shape, t *table, altered bool) *gap {
	advice := "; the property on-truncate=ignore allows that"
	if c.forSQL() {
		advice = ""
	}
	removed := len(was.Parts)
	for i, p := range t.Parts {
		mark, known := was.Parts[p.OID]
		if known {
			removed--
		}
		known = known && (i == 0 || mark.Link != "")
		switch {
		case !known && !p.Announced && c.bounded() || known && mark.Link != p.Link: // see also `doubted`
			return attachedGap(t, p)
		case !known || mark.File == p.File:
		case altered:
			return gapOf(gapRewritten, "the table %s was rewritten after a change of its columns, which can change values without changes of rows", t.Name)
		case i > 0 && c.OnTruncate != ignore:
			return gapOf(gapPartitionRewrite, "the partition %s of %s was truncated or rewritten%s", p.Name, t.Name, advice)
		}
	}
	if removed > 0 && c.OnTruncate != ignore {
		return gapOf(gapPartitionRemoved, "a partition of %s was detached or dropped%s", t.Name, advice)
	}
	return nil
}
