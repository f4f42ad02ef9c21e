package rowstest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

// The results of a reader that gives no value.
const (
	Fails   = "fails"
	LeftOut = "left out"
)

// Reading is the table clients/conformance/reading.json, which describes its fields.
type Reading struct {
	Columns string
	Cases   []ReadingCase
	Series  []ReadingSeries
	Untyped []struct{ JSON, ID string }
}

// ReadingCase is one record of that table.
type ReadingCase struct {
	Name, CSV, Gives string
	JSON             *string
	Near             []string
	Except           map[string]string
}

// ReadingSeries has records that one reader gets in turn, and the result of each.
type ReadingSeries struct {
	Name        string
	JSON, Gives []string
}

// Check passes the records to `read`, and checks its results as ReadingCase.Check does.
func (s ReadingSeries) Check(t testing.TB, read func(record []byte) string) {
	t.Helper()
	for i, record := range s.JSON {
		ReadingCase{Name: s.Name, Gives: s.Gives[i]}.Check(t, "", read([]byte(record)))
	}
}

// ReadingTable returns the cases that all readers must agree on.
func ReadingTable(t testing.TB) (table Reading) {
	text, err := os.ReadFile(inModule(t, "clients/conformance/reading.json"))
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &table))
	return table
}

// Message returns the value of the case's Kafka record.
func (c ReadingCase) Message() []byte {
	if c.JSON == nil {
		return nil
	}
	return []byte(*c.JSON)
}

// Check fails the test unless a reader's result, which is a row, Fails or LeftOut, is the one that the table has for the reader.
func (c ReadingCase) Check(t testing.TB, reader, result string) {
	t.Helper()
	want, got := strings.Fields(cmp.Or(c.Except[reader], c.Gives)), strings.Fields(result)
	if strings.HasPrefix(result, "{") {
		got = appendPaths(nil, "", parse(result))
	}
	slices.Sort(want)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("%s: got %s, want %s", c.Name, got, want)
	}
}

func appendPaths(dst []string, path string, v any) []string {
	switch v := v.(type) {
	case nil:
	case map[string]any:
		for name, field := range v {
			dst = appendPaths(dst, path+"."+name, field)
		}
	case []any:
		for i, element := range v {
			dst = appendPaths(dst, fmt.Sprint(path, ".", i), element)
		}
	default:
		dst = append(dst, fmt.Sprint(path[1:], "=", v))
	}
	return dst
}
