//go:build full

package sources

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/filesystem"
	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

// written returns the text of the visible files of a directory.
func (r *rig) written(dir string) (text string) {
	names, err := filepath.Glob(filepath.Join(r.dir, dir, "[^_.]*"))
	require.NoError(r.t, err)
	for _, name := range names {
		content, err := os.ReadFile(name)
		require.NoError(r.t, err)
		text += string(content)
	}
	return text
}

func TestFiles_DeadLettersAreRows(t *testing.T) {
	r := newRig(t)
	r.write("orders.csv", "ann,1", "bob,two", "early,3", "late,4", "eve,5")
	r.env.SetParallelism(2)
	r.env.OnRecordError(holdfast.DeadLetter(filesystem.NewSink(filepath.Join(r.dir, "failed"), format.JSON())))
	refuse := func(s holdfast.Stream[order], name string) *holdfast.DataStream[order] {
		return holdfast.Map(s, name, holdfast.MapFunc[order, order](func(o order) (order, error) {
			if o.Customer == name {
				return o, errors.New("refused")
			}
			return o, nil
		}))
	}
	refuse(holdfast.KeyBy(refuse(r.orders(r.files("*.csv")), "early"), customer), "late").PrintTo(r.out)
	r.finish("{ann 1}", "{eve 5}")
	got := ""
	for line := range strings.Lines(r.written("failed")) {
		var l map[string]any
		require.NoError(t, json.Unmarshal([]byte(line), &l))
		got += fmt.Sprintln(filepath.Base(fmt.Sprint(l["topic"])), l["offset"], l["operator"], l["from"], l["value"])
	}
	if err := sameLines(got, []string{
		`orders.csv 3 orders-records <nil> bob,two`, `orders.csv 4 early <nil> {"customer":"early","at":3}`, `orders.csv 5 late early {"customer":"late","at":4}`,
	}); err != nil {
		t.Error(err)
	}
}

func TestFiles_ASinkThatCannotWriteEndsEachRun(t *testing.T) {
	r := newRig(t)
	r.write("orders.csv", "ann,1")
	for range 2 {
		r.newProgram()
		holdfast.SinkTo(r.orders(r.files("*.csv")), "out", filesystem.NewSink(filepath.Join(r.dir, "out"), format.CSV().WithColumns("at INT")), holdfast.ToRow[order])
		r.refused(`sink "out"`, "customer")
	}
}

type goldenRow struct {
	ID      int32             `json:"id"`
	Flag    *bool             `json:"flag"`
	Tiny    *int8             `json:"tiny"`
	Small   *int16            `json:"small"`
	Medium  *int32            `json:"medium"`
	Big     *int64            `json:"big"`
	Single  *float32          `json:"single"`
	Wide    *float64          `json:"wide"`
	Price   *json.Number      `json:"price"`
	Amount  *json.Number      `json:"amount"`
	Huge    *json.Number      `json:"huge"`
	Name    *string           `json:"name"`
	Data    []byte            `json:"data"`
	UUID    *string           `json:"uuid" column:"UUID"`
	Day     *string           `json:"day" column:"DATE"`
	Clock   *string           `json:"clock" column:"TIME"`
	Local   *string           `json:"local" column:"TIMESTAMP"`
	Instant *time.Time        `json:"instant"`
	Tags    []*string         `json:"tags"`
	Counts  map[string]*int32 `json:"counts"`
	Nested  *struct {
		City *string    `json:"city"`
		Grid [][]*int32 `json:"grid"`
	} `json:"nested"`
}

func TestFiles_GoldenRowsSurviveAStruct(t *testing.T) {
	r := newRig(t)
	text, err := os.ReadFile(filepath.Join(harness.ModuleRoot(t), "clients", "conformance", "rows.json"))
	require.NoError(t, err)
	var golden struct{ Rows []json.RawMessage }
	require.NoError(t, json.Unmarshal(text, &golden))
	var lines []byte
	for _, row := range golden.Rows {
		lines = append(append(lines, row...), '\n')
	}
	name := filepath.Join(r.dir, "golden.jsonl")
	require.NoError(t, os.WriteFile(name, lines, 0o600))
	out := filesystem.NewSink(filepath.Join(r.dir, "out"), format.JSON().WithColumns(format.ColumnsOf[goldenRow]()))
	holdfast.SinkTo(holdfast.FromSource(r.env, "in", filesystem.NewSource(name, format.JSON()), holdfast.FromRow[goldenRow]), "out", out, holdfast.ToRow[goldenRow])
	r.finish()
	got := strings.Split(strings.TrimSpace(r.written("out")), "\n")
	for i, want := range golden.Rows {
		if a, b := canonical(t, got[i]), canonical(t, string(want)); a != b {
			t.Errorf("got  %s\nwant %s", a, b)
		}
	}
}

// canonical returns a row with sorted fields, in which floats of the same value look the same.
func canonical(t *testing.T, row string) string {
	var fields map[string]any
	var exact struct{ Big json.Number }
	require.NoError(t, errors.Join(json.Unmarshal([]byte(row), &fields), json.Unmarshal([]byte(row), &exact)))
	return fmt.Sprintf("%#v %s", fields, exact.Big)
}
