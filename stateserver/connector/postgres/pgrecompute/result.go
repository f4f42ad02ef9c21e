package pgrecompute

import (
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"time"

	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

const (
	// keyColumns follow the columns of a query: the hash of the row, and the number of the copy.
	keyColumns = 2
	// entryBytes estimates the memory of one distinct row.
	entryBytes = 64
)

type hash [16]byte

// copies counts how often the job has a row, and how often the new result has had it so far.
type copies struct{ emitted, seen uint32 }

// result turns the successive results of a query into changes of its relation. It keeps only hashes of the rows.
type result struct {
	index    int
	relation *planv1.Relation
	query    Query
	// `declaration` is the ID of a declared view, or empty.
	declaration string
	periodic    bool
	watched     []catalog.Name

	// The query was last analyzed at analyzedAt, when its `objects` had the `fingerprint`.
	objects     objects
	fingerprint string
	analyzedAt  time.Time

	// `rows` is nil if the job's rows are unknown.
	rows    map[hash]copies
	memory  *budget.Buffer
	fields  []tuple.Field
	scratch []byte
}

func newResult(plan *planv1.Source, index int, memory *budget.Buffer) *result {
	all, place := plan.Relations[index].Recomputation, 0
	if all == nil {
		all, place = plan.Recomputation, index
	}
	q := all.Queries[place]
	r := &result{index: index, relation: plan.Relations[index], periodic: q.Periodic != "", memory: memory}
	r.declaration = q.Declaration.GetId()
	r.query = Query{catalog.Query{Text: q.Text, Settings: all.Settings}, q.Declaration.GetOwner()}
	r.query.Names = lists.Map(r.columns(), (*planv1.Column).GetName)
	r.query.Setup = lists.Map(q.Definitions, func(i uint32) string { return all.Definitions[i] })
	r.watched = lists.Map(q.Inputs, func(i uint32) catalog.Name {
		return catalog.Name{Schema: all.Watched[i].Schema, Name: all.Watched[i].Name}
	})
	return r
}

func (r *result) columns() []*planv1.Column {
	return r.relation.Columns[:len(r.relation.Columns)-keyColumns]
}

// emitter takes a record, which is valid until it returns.
type emitter func(*tuple.Record) error

// begin precedes the rows of a new result.
func (r *result) begin(emit emitter) error {
	if r.rows != nil {
		return nil
	}
	r.rows = map[hash]copies{}
	return emit(&tuple.Record{Op: tuple.Clear, Table: r.index})
}

// add takes the next row, and inserts it unless the job has it.
func (r *result) add(values [][]byte, emit emitter) error {
	if len(values) != len(r.columns()) {
		return r.misfit(otherColumns)
	}
	r.fields = r.fields[:0]
	for _, text := range values {
		f := tuple.Field{Presence: tuple.Present, Text: text}
		if text == nil {
			f.Presence = tuple.Null
		}
		r.fields = append(r.fields, f)
	}
	record := tuple.Record{Op: tuple.Insert, Table: r.index, New: r.fields}
	r.scratch = record.Append(r.scratch[:0])
	if len(r.scratch) > rows.MaxRecord {
		return refusal.At(-1, "54000", "a row has more than %d MiB", rows.MaxRecord>>20)
	}
	sum := sha256.Sum256(r.scratch)
	key := hash(sum[:])
	c := r.rows[key]
	c.seen++
	r.rows[key] = copies{max(c.emitted, c.seen), c.seen}
	if c.seen <= c.emitted {
		return nil
	}
	record.New = appendKey(r.fields, key, c.seen)
	return emit(&record)
}

// end deletes the rows that the new result lacks.
func (r *result) end(emit emitter) error {
	nulls := make([]tuple.Field, len(r.columns()))
	for key, c := range r.rows {
		for number := c.emitted; number > c.seen; number-- {
			if err := emit(&tuple.Record{Op: tuple.Delete, Table: r.index, Old: appendKey(nulls, key, number)}); err != nil {
				return err
			}
		}
		r.rows[key] = copies{emitted: c.seen}
		if c.seen == 0 {
			delete(r.rows, key)
		}
	}
	return nil
}

// charge counts the hashes against the node's budget.
func (r *result) charge() error { return r.memory.Keep(entryBytes * int64(len(r.rows))) }

func appendKey(fields []tuple.Field, key hash, number uint32) []tuple.Field {
	return append(fields,
		tuple.Field{Presence: tuple.Present, Text: hex.AppendEncode(nil, key[:])},
		tuple.Field{Presence: tuple.Present, Text: strconv.AppendUint(nil, uint64(number), 10)})
}
