package fileformat

import (
	"io"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/instructions"
	"github.com/holdfast-io/holdfast/internal/require"
)

// countRows checks what a row costs in a call of step.
func countRows(t *testing.T, step func() error) {
	const records = 4
	instructions.Check(t, records, func(m *instructions.Meter) {
		for m.More() {
			var err error
			m.Begin()
			for i := 0; i < records && err == nil; i++ {
				err = step()
			}
			m.End()
			require.NoError(t, err)
		}
	})
}

func countReading(t *testing.T, text string) {
	f := source(t, text)
	require.NoError(t, SetRowType(f, strings.TrimPrefix(orderColumns, "&columns=")))
	r, err := f.NewReader(file(write(t, nameOf(text)+orderColumns, orders(100))), nil)
	require.NoError(t, err)
	countRows(t, func() error {
		_, err := r.Next()
		return err
	})
}

func TestInstructions_ReadCSV(t *testing.T)     { countReading(t, "csv"+orderColumns) }
func TestInstructions_ReadJSON(t *testing.T)    { countReading(t, "json"+orderColumns) }
func TestInstructions_ReadParquet(t *testing.T) { countReading(t, "parquet"+orderColumns) }

func TestInstructions_ReadJSONForAClass(t *testing.T) { countReading(t, "json") }

func countWriting(t *testing.T, name string) {
	w, row := sink(t, name+orderColumns, io.Discard), []byte(orders(1)[0])
	countRows(t, func() error { return w.Write(row) })
}

func TestInstructions_WriteCSV(t *testing.T)     { countWriting(t, "csv") }
func TestInstructions_WriteJSON(t *testing.T)    { countWriting(t, "json") }
func TestInstructions_WriteParquet(t *testing.T) { countWriting(t, "parquet") }
