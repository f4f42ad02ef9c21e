package rowcodec

import (
	"encoding/json"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/holdfast-io/holdfast/internal/engine/jsoncodec"
	"github.com/holdfast-io/holdfast/internal/rows"
)

// `reader` is what is known about the rows of one type. It is safe for concurrent use.
type reader struct {
	contents
	shape     *shape
	spellings spellings
	// `needs` is nil if a row may lack any field.
	needs *needs

	// `watching` is set while some field has been in none of the first rows.
	watching atomic.Bool
	mu       sync.Mutex
	watched  int
	absences map[*shape]*absence
}

var readers = jsoncodec.TypeCache[*reader]{New: newReader}

func newReader(t reflect.Type) *reader {
	shapes := map[reflect.Type]*shape{}
	r := &reader{contents: contentsOf(t), shape: shapeOf(t, shapes), absences: map[*shape]*absence{}}
	r.needs = needsOf(t, map[reflect.Type]*needs{})
	for typ, s := range shapes {
		for _, column := range s.columns {
			r.spellings.add(column.Name)
		}
		if len(s.columns) > 0 {
			r.absences[s] = newAbsence(typ, s.columns)
		}
	}
	r.watching.Store(len(r.absences) > 0)
	return r
}

// `conform` rewrites a row so that encoding/json reads it by the rules of rows.
func (r *reader) conform(row []byte) ([]byte, error) {
	v, err := rows.ParseValue(rows.QuoteNonFinite(row))
	if err != nil {
		return row, json.Unmarshal(row, new(json.RawMessage)) // nil if the row is only nested too deeply
	}
	return r.shape.appendValue(make([]byte, 0, len(v)), v, false)
}
