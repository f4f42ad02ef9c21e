package fileformat

import (
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
)

// typed returns a format that reads for a program whose type has the fields.
func typed(t testing.TB, text, fields string) rows.FileFormat {
	f := source(t, text)
	require.NoError(t, SetRowType(f, fields))
	return f
}

func TestNames_MatchAlikeInEveryFormat(t *testing.T) {
	const (
		written  = "&columns=ID INT, `Net Amount` DOUBLE, Lines ARRAY<ROW<UnitPrice INT>>, Tags MAP<STRING, ROW<A INT>>"
		declared = "id INT NOT NULL, net_amount DOUBLE, lines ARRAY<ROW<unit_price INT>>, tags MAP<STRING, ROW<a INT>>"
		row      = `{"ID":1,"Net Amount":1.5,"Lines":[{"UnitPrice":2},null],"Tags":{"A":{"A":3}}}`
		want     = `{"id":1,"net_amount":1.5,"lines":[{"unit_price":2},null],"tags":{"A":{"a":3}}}`
	)
	for _, name := range []string{"csv", "json", "parquet"} {
		data := write(t, name+written, []string{row, row})
		rowstest.Equal(t, name, read(source(t, name+"&columns="+declared), data, 9), []string{want, want})
		if name != "csv" {
			rowstest.Equal(t, name+" for a type", read(typed(t, name, declared), data, 9), []string{want, want})
		}
	}
}

func TestNames_OfATypeConvertAndDropNothing(t *testing.T) {
	const row = `{"At":"2026-03-29T01:30:00","other":1}`
	for _, name := range []string{"json", "parquet"} {
		data := write(t, name+"&columns=At TIMESTAMP, other INT", []string{row})
		rowstest.Equal(t, name, read(typed(t, name, "at TIMESTAMP_LTZ, absent INT NOT NULL"), data, 9), []string{strings.ToLower(row[:4]) + row[4:]})
	}
}

func TestNames_InJSON(t *testing.T) {
	const data = `{"A":1,"a":2}` + "\n" + `{"A":1,"_a":2}` + "\n" + `{"a":1,"a":2}` + "\n" + `{"D":"01/02/2026"}` + "\n" + `{"D":"13/02/2026"}`
	expect(t, []string{"json&columns=a INT, d DATE", data, `{"a":2}`, "column a: a field occurs twice", "twice", `{"d":"2026-02-01"}`, "2026-02-13"}, 9)
	got := strings.Join(read(typed(t, "json", "a INT, d DATE"), []byte(data+"\n"+`{"x":{"b":1,"b":2}}`+"\n"+`{"x":{"b":1,"b":2},"A":1}`), 9), "\n")
	if !strings.HasPrefix(got, `{"A":1,"a":2}`) || !strings.Contains(got, "line 2: column a: two fields") || strings.Count(got, "occurs twice") != 3 {
		t.Errorf("got %s", got)
	}
}

func TestPartition_GivesColumns(t *testing.T) {
	const columns = "id INT, Country STRING NOT NULL, n INT NOT NULL, note STRING, shop STRING"
	partition := []rows.PartitionValue{
		{Column: "shop", Text: "x", IfDeclared: true}, {Column: "country", Text: rows.NullPartition}, {Column: "n", Text: "007"},
		{Column: "note", Text: rows.NullPartition}, {Column: "ID", Text: "9"},
	}
	readWith := func(f rows.FileFormat, data []byte, partition ...rows.PartitionValue) []string {
		in := file(data)
		in.Partition = partition
		got, _ := readSome(f, in, nil, 9)
		return got
	}
	want := []string{`{"id":1,"Country":"","n":7,"note":null,"shop":"x"}`}
	for _, name := range []string{"csv", "json", "parquet"} {
		data := write(t, name+"&columns=id INT", []string{`{"id":1}`})
		declared := source(t, name+"&columns="+columns)
		rowstest.Equal(t, name, readWith(declared, data, partition...), want)
		if name != "csv" {
			rowstest.Equal(t, name+" for a type", readWith(typed(t, name, columns), data, partition...), want)
		}
		text := write(t, name+"&columns=id STRING", []string{`{"id":"1"}`})
		rowstest.Equal(t, name+" without columns", readWith(source(t, name), text, partition...), []string{`{"id":"1","country":null,"n":"007","note":null}`})
		got := readWith(declared, data, partition[1], rows.PartitionValue{Column: "n", Text: "secret"})
		if len(got) != 1 || !strings.Contains(got[0], "*rows.FailedRecord") || !strings.Contains(got[0], "column n") || strings.Contains(got[0], "secret") {
			t.Errorf("%s: got %q, want a failed record without the value", name, got)
		}
	}
	noHeader := source(t, "csv&csv.header=false&columns=a INT, n INT, b INT")
	rowstest.Equal(t, "without a header", readWith(noHeader, []byte("1,2\n"), partition...), []string{`{"a":1,"b":2,"n":7}`})
	rowstest.Equal(t, "with all columns", readWith(noHeader, []byte("1,5,2\n"), partition...), []string{`{"a":1,"n":5,"b":2}`})
}

func TestRowType_TakesTimesWithAndWithoutAnOffset(t *testing.T) {
	const columns, fields = "csv&columns=a TIMESTAMP_LTZ, p TIMESTAMP_LTZ", "a TIMESTAMP WITH OPTIONAL TIME ZONE, p TIMESTAMP WITH OPTIONAL TIME ZONE"
	in := file([]byte("a\n29.03.2026 00:30\n2026-03-29T01:30:00+01:00"))
	in.Partition = []rows.PartitionValue{{Column: "p", Text: "2026-01-01 01:00:00"}}
	for text, want := range map[string][]string{
		columns:                       {`{"a":"2026-03-29T00:30:00","p":"2026-01-01T01:00:00"}`, `{"a":"2026-03-29T00:30:00Z","p":"2026-01-01T01:00:00"}`},
		columns + "&time-zone=+01:00": {`{"a":"2026-03-28T23:30:00Z","p":"2026-01-01T00:00:00Z"}`, `{"a":"2026-03-29T00:30:00Z","p":"2026-01-01T00:00:00Z"}`},
	} {
		got, _ := readSome(typed(t, text, fields), in, nil, 9)
		rowstest.Equal(t, text, got, want)
	}
}

func TestPartition_SpellingsOfOtherWriters(t *testing.T) {
	in := file([]byte(`{"id":1}`))
	in.Partition = []rows.PartitionValue{{Column: "n", Text: "NULL"}, {Column: "b", Text: "True"}, {Column: "s", Text: "NULL"}}
	got, _ := readSome(typed(t, "json", "id INT, n INT, b BOOLEAN, s STRING"), in, nil, 9)
	rowstest.Equal(t, "rows", got, []string{`{"id":1,"n":null,"b":true,"s":"NULL"}`})
}

func TestRowType_ConvertsTheTimesOfParquet(t *testing.T) {
	data := write(t, "parquet&columns=a TIMESTAMP, b DATE, c TIMESTAMP", []string{`{"a":"2026-01-02","b":"2026-01-02","c":"2026-01-02T01:00:00"}`, `{}`})
	f := typed(t, "parquet&time-zone=+01:00", "a DATE, b TIMESTAMP, c TIMESTAMP_LTZ")
	rowstest.Equal(t, "rows", read(f, data, 9), []string{`{"a":"2026-01-02","b":"2026-01-02T00:00:00","c":"2026-01-02T00:00:00Z"}`, `{"a":null,"b":null,"c":null}`})
}

func TestRowType_CutsNanosecondsForPython(t *testing.T) {
	const row = `{"a":"2026-01-02T23:59:59.999999999","b":"2026-01-02T23:59:59.999999999Z"}`
	data := write(t, "parquet&columns=a TIMESTAMP(9), b TIMESTAMP_LTZ(9)", []string{row})
	f := typed(t, "parquet", "a TIMESTAMP WITH OPTIONAL TIME ZONE, b TIMESTAMP WITH OPTIONAL TIME ZONE")
	rowstest.Equal(t, "Python", read(f, data, 9), []string{strings.ReplaceAll(row, ".999999999", ".999999")})
	rowstest.Equal(t, "others", read(typed(t, "parquet", "a TIMESTAMP, b TIMESTAMP_LTZ"), data, 9), []string{row})
}
