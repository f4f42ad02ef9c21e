package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"strconv"

	"github.com/holdfast-io/holdfast/internal/stamp"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// A provisional row may cover a final row of the same key. The ledger keeps that row as the key's oldest candidate, so that a
// withdrawal brings it back (rule K19).

// The origins of covered rows. A row from the table is a JSON object with the server's text of each column.
var fromOutput, fromTable = stamp.Origin{}, stamp.Origin{15: 1}

func coveredRow(origin stamp.Origin, hash keyHash, key, value []byte) *candidate {
	row := stamp.Row{Stamp: stamp.Stamp{Origin: origin}, Time: math.MinInt64, FinalAt: math.MinInt64}
	return &candidate{Row: row, hash: hash, key: key, value: value}
}

// rowReader reads the user's table in the middle of a commit.
type rowReader struct {
	// writer has its own decoder, and only sends queries.
	*writer
	// drain writes the commit's earlier records, which may still be in a buffer.
	drain func() error
}

// readCovered tells the candidates which rows of the table the entries are about to cover.
func (r *rowReader) readCovered(ctx context.Context, entries []entry, known *candidates) error {
	r.reset()
	var covering [][]cell
	seen := map[keyHash]bool{}
	for i := range entries {
		e := &entries[i]
		if !e.keyed || e.mark == nil || seen[e.hash] || len(known.byKey[e.hash]) > 0 {
			continue
		}
		seen[e.hash] = true
		c, err := r.decode(record{Row: e.Row})
		if err != nil {
			return err
		}
		if !c.deletes {
			covering = append(covering, c.cells)
		}
	}
	if len(covering) == 0 {
		return nil
	}
	if err := r.drain(); err != nil {
		return err
	}
	return r.eachGroup(ctx, covering, func(ctx context.Context, g *group) error { return r.readValid(ctx, g, known) })
}

// readValid is like readGroup, but leaves out the keys that the server cannot parse. Their rows are rejected later.
func (r *rowReader) readValid(ctx context.Context, g *group, known *candidates) error {
	read := func(some [][]cell) error { return r.readGroup(ctx, &group{g.columns, some}, known) }
	return bisect(ctx, r.writer, g.rows, read, func([]cell, error) error { return nil })
}

// readGroup reads the columns that a group would change, from the stored rows with the group's keys.
func (r *rowReader) readGroup(ctx context.Context, g *group, known *candidates) error {
	query := fmt.Sprintf("SELECT given.holdfast_row, %s FROM (SELECT row_number() OVER () - 1 AS holdfast_row, * FROM given) given JOIN %s stored ON %s",
		r.list(g.columns, "stored.%s", ", "), r.name, r.sameKey(g))
	result := r.run(ctx, &group{r.key, g.rows}, query)
	for _, row := range result.Rows {
		texts := map[string]*string{}
		for n, text := range row[1:] {
			name := r.columns[g.columns[n]].name
			texts[name] = nil
			if text != nil {
				texts[name] = new(string(text))
			}
		}
		index, _ := strconv.Atoi(string(row[0])) // the server sends a number
		hash := r.hashOf(g.rows[index])
		known.finals[hash] = coveredRow(fromTable, hash, nil, []byte(pgquery.JSON(texts)))
	}
	return result.Err
}

// decodeStored converts a row that readGroup has read.
func (d *decoder) decodeStored(r record) (change, error) {
	var texts map[string]*string
	if json.Unmarshal(r.Value, &texts) != nil {
		return change{}, publish.Problemf("a row of this sink in holdfast_provisional was changed; delete it")
	}
	start := len(d.cells)
	for _, column := range d.columns {
		switch text, found := texts[column.name]; {
		case !found:
			d.cells = append(d.cells, absent)
		case text == nil:
			d.cells = append(d.cells, null)
		default:
			d.cells = append(d.cells, cell{int32(len(d.text)), int32(len(d.text) + len(*text))})
			d.text = append(d.text, *text...)
		}
	}
	for _, i := range d.key {
		if d.cells[start+i] == absent { // the sink has another key by now
			return change{}, errNullKey
		}
	}
	return change{record: r, cells: d.cells[start:]}, nil
}
