package filesink

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

const (
	// These are the maximum lengths of one path element and of a partition's whole directory path. They suit common file systems,
	// and leave room in the 1,024 bytes of an S3 key.
	maxElementBytes, maxDirBytes = 255, 640
	// `quarter` is a quarter of an hour. Every time zone's offset is a multiple of this duration, so all times in one quarter of an
	// hour fall into the same partition.
	quarter = 15 * time.Minute
)

// layouts maps each time function to the format of the directory names that the function produces.
var layouts = map[string]string{"month": "month=2006-01/", "date": "date=2006-01-02/", "day": "date=2006-01-02/", "hour": "date=2006-01-02/hour=15/"}

var function = regexp.MustCompile(`^(\w+)\s*\(\s*(.*?)\s*\)$`)

// A level is one entry of partition-by. For a time function, `layout` is set, and `column` is empty if the function uses the event
// time.
type level struct {
	column, layout string
	// `typ` is the column's declared type if that has several spellings of one value, or else nil.
	typ *rows.Type
}

func parseLevels(entries []string, declared rows.Columns) (levels []level, _ error) {
	for _, entry := range entries {
		l := level{column: entry, typ: spelledType(entry, declared)}
		if m := function.FindStringSubmatch(entry); m != nil {
			if l = (level{column: m[2], layout: layouts[strings.ToLower(m[1])]}); l.layout == "" || slices.ContainsFunc(levels, func(l level) bool { return l.layout != "" }) {
				return nil, fmt.Errorf("partition-by may use only one of the functions month, date and hour, got %.60q", entry)
			}
		} else if strings.HasPrefix(entry, ".") || slices.Contains(levels, l) {
			return nil, fmt.Errorf("partition-by cannot use %.60q: a column may appear only once, and its name must not begin with a dot", entry)
		}
		levels = append(levels, l)
	}
	return levels, nil
}

// spelledType returns the declared type of a column, unless its values are text or are nested.
func spelledType(column string, declared rows.Columns) *rows.Type {
	i := slices.Index(declared.Names(), column)
	if i < 0 {
		return nil
	}
	t := &declared[i].Type
	if t.Kind.Numeric() || t.Kind.Temporal() || t.Kind == rows.Boolean || t.Kind == rows.UUID {
		return t
	}
	return nil
}

// pathColumns returns the columns that are in the names of directories, and therefore not in the files.
func pathColumns(levels []level) (names []string) {
	for _, l := range levels {
		if l.layout == "" {
			names = append(names, l.column)
		}
	}
	return names
}

// partitioner finds the directories of rows.
type partitioner struct {
	levels []level
	// keepsEmpty is set if empty text has a partition of its own.
	keepsEmpty bool
	conv       rows.Converter
	value      []byte
	// `present` records, for each level, whether any row has contained that level's column.
	present []bool
	// `fields` has the current row's value for each level, and `recent` has each level's last directory.
	fields []rows.Value
	recent []namedValue
	// `dir` is the last row's directory, which is empty or ends with a slash. `timed` is set if the row has a time partition.
	dir   []byte
	timed bool
	// `at` is the quarter of an hour that contains the last row's time. timeDir holds the directories for that time, formatted with
	// the field `layout`.
	at              time.Time
	timeDir, layout string
}

// namedValue is a value in JSON, with the name of its directory.
type namedValue struct{ value, name []byte }

func newPartitioner(c config) *partitioner {
	return &partitioner{
		levels: c.levels, keepsEmpty: c.EmptyText == "empty", present: make([]bool, len(c.levels)), conv: rows.Converter{Zone: cmp.Or(c.Zone, time.UTC)},
		fields: make([]rows.Value, len(c.levels)), recent: make([]namedValue, len(c.levels)),
	}
}

// `locate` sets p.dir to the directory of the given row.
func (p *partitioner) locate(r publish.Row) error {
	p.dir, p.timed = p.dir[:0], false
	if err := p.findFields(r.Value); err != nil {
		return err
	}
	for i, l := range p.levels {
		if l.column == "" {
			p.appendTime(l, time.UnixMilli(r.TimestampMs))
			continue
		}
		v := p.fields[i]
		p.present[i] = p.present[i] || v != nil
		if err := p.appendRecent(l, v, &p.recent[i]); err != nil {
			return rows.InColumn(l.column, err)
		}
	}
	if len(p.dir) > maxDirBytes {
		return rows.Reject("the path of its partition has more than %d bytes", maxDirBytes)
	}
	return nil
}

// findFields sets p.fields in one pass, which ends at the last field that a level needs.
func (p *partitioner) findFields(row []byte) error {
	clear(p.fields)
	missing := 0
	for _, l := range p.levels {
		if l.column != "" {
			missing++
		}
	}
	if missing == 0 {
		return nil
	}
	s := rows.Fields(row)
	for missing > 0 && s.Next() {
		for i := range p.levels {
			if column := p.levels[i].column; string(s.Name) == column && column != "" && p.fields[i] == nil {
				p.fields[i] = s.Value
				missing--
			}
		}
	}
	return s.Err
}

// appendRecent is like appendValue, but converts a run of equal values only once.
func (p *partitioner) appendRecent(l level, v rows.Value, recent *namedValue) error {
	if recent.name != nil && bytes.Equal(v, recent.value) {
		p.dir = append(p.dir, recent.name...)
		return nil
	}
	start := len(p.dir)
	if err := p.appendValue(l, v); err != nil || l.layout != "" {
		return err
	}
	recent.value = append(recent.value[:0], v...)
	recent.name = append(recent.name[:0], p.dir[start:]...)
	return nil
}

func (p *partitioner) appendValue(l level, v rows.Value) (err error) {
	if l.layout != "" {
		t, err := p.timeOf(v)
		p.appendTime(l, t)
		return err
	}
	if l.typ != nil && !v.IsNull() && string(v) != `""` {
		if p.value, err = p.conv.AppendScalar(p.value[:0], v, l.typ); err != nil {
			return err
		}
		v = p.value
	}
	start, text := len(p.dir), []byte(rows.NullPartition)
	if !v.IsNull() && (p.keepsEmpty || string(v) != `""`) { // Spark refuses a directory without a value
		if text, err = p.conv.Text(v, 0); err != nil {
			return err
		}
	}
	p.dir = appendEscaped(append(appendEscaped(p.dir, []byte(l.column)), '='), text)
	if len(p.dir)-start > maxElementBytes {
		return rows.Reject("the value is too long for the name of a directory")
	}
	p.dir = append(p.dir, '/')
	return nil
}

// timeOf reads an instant, a local time, a date, or milliseconds since 1970.
func (p *partitioner) timeOf(v rows.Value) (time.Time, error) {
	switch {
	case v.IsNull():
		return time.Time{}, rows.ErrNull
	case !v.IsText():
		ms, err := p.conv.Int(v, 48)
		return time.UnixMilli(ms), err
	case len(v) == len(`"2006-01-02"`):
		days, err := p.conv.Date(v)
		return time.Date(1970, 1, 1+int(days), 12, 0, 0, 0, p.conv.Zone), err // some zones skip a midnight
	}
	return p.conv.Instant(v)
}

func (p *partitioner) appendTime(l level, t time.Time) {
	if since := t.Sub(p.at); since < 0 || since >= quarter || p.layout == "" {
		p.at, p.layout = t.Truncate(quarter).In(p.conv.Zone), l.layout
		p.timeDir = p.at.Format(l.layout)
	}
	p.dir, p.timed = append(p.dir, p.timeDir...), true
}

// `end` returns the time at which the last row's time partition ends. It steps forward through time, which correctly handles hours
// that a zone skips or repeats.
func (p *partitioner) end() int64 {
	t := p.at
	for t.Format(p.layout) == p.timeDir {
		t = t.Add(quarter)
	}
	return t.UnixMilli()
}

// appendEscaped escapes the characters that Hive escapes, so that any text stays within one name.
func appendEscaped(dst, text []byte) []byte {
	for _, b := range text {
		if b < ' ' || b == 0x7f || strings.IndexByte(`"#%'*/:=?\{[]^<>|`, b) >= 0 {
			dst = fmt.Appendf(dst, "%%%02X", b)
		} else {
			dst = append(dst, b)
		}
	}
	return dst
}
