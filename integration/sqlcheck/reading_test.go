//go:build full

package sqlcheck_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
)

var (
	spelledNumbers = []string{`4`, `"4"`, `4.0`, `1.5e2`, `-0.50`, `"1.234"`, `"1,5"`, `"1,234.5"`, `"007"`, `1790000000000000513`, `NaN`}
	spelledDates   = []string{`"2026-02-01"`, `"01.02.2026"`, `"01/02/2026"`, `"13/02/2026"`, `"02/13/2026"`, `"01/02/26"`, `"1 Feb 2026"`, `"20260201"`, `"2026-02-30"`, `20485`}
	spelledTimes   = []string{
		`"2026-02-01 10:00:00"`, `"2026-02-01T10:00:00Z"`, `"2026-07-01T10:00:00.1234567+05:30"`, `"01.02.2026 1:30 PM"`, `"2026-02-01T10:00+01:00[Europe/Paris]"`,
	}
	// spelledFields has fields in JSON, by their type in SQL and in a program.
	spelledFields = map[[2]string][]string{
		{"bigint", "BIGINT"}: spelledNumbers, {"numeric", "DECIMAL"}: spelledNumbers, {"float8", "DOUBLE"}: spelledNumbers, {"text", "STRING"}: spelledNumbers,
		{"boolean", "BOOLEAN"}: {`true`, `"false"`}, {"time", "TIME"}: {`"01:30:00"`, `"1:30 PM"`}, {"date", "DATE"}: spelledDates,
		{"timestamp", "TIMESTAMP(9)"}: slices.Concat(spelledDates, spelledTimes), {"timestamptz", "TIMESTAMP_LTZ(9)"}: slices.Concat(spelledDates, spelledTimes),
	}
)

// Rule Q100: SQL and programs read the same bytes alike, from a topic and from a file.
func TestReading_FourWaysAgree(t *testing.T) {
	r := newRecordRig(t)
	for types, fields := range spelledFields {
		for _, field := range slices.Concat(fields, []string{`null`, `"NA"`, `""`, `"many"`}) {
			for _, options := range []map[string]string{{"time-zone": "UTC"}, {"time-zone": "Asia/Tokyo", "date-order": "MDY"}} {
				options["format"] = "json"
				r.compareWays(types, options, `{"ID":1,"theValue":`+field+"}")
				maps.Copy(options, map[string]string{"format": "csv", "csv.header": "false", "csv.field-delimiter": "|"})
				r.compareWays(types, options, "1|"+strings.Trim(field, `"`))
			}
		}
	}
}

func (r *recordRig) compareWays(types [2]string, options map[string]string, record string) {
	columns, inSQL := "id int, the_value "+types[0], ""
	for name, text := range options {
		inSQL += fmt.Sprintf(", %q '%s'", name, text)
	}
	properties := maps.Clone(options)
	properties["columns"] = "id INT, the_value " + types[1]
	printed := func(canonical []topicRecord, err error) string { // as SQL prints the same values
		if err != nil {
			return rowstest.Fails
		}
		return r.show(r.run(topicT(columns, "")+"TABLE t", canonical...))
	}
	r.save(record)
	got := []string{
		printed(r.readFile(properties, nil)), printed(r.decode(properties, unkeyed(record))),
		r.show(r.run(fileT(columns, inSQL) + "TABLE t")), r.show(r.run(topicT(columns, inSQL)+"TABLE t", unkeyed(record))),
	}
	if len(slices.Compact(slices.Clone(got))) > 1 {
		r.t.Errorf("%s as %s%s: a program's file and topic, and SQL's file and topic give %q", record, types[0], inSQL, got)
	}
}

func TestReading_OptionsTakeEffect(t *testing.T) {
	r := newRecordRig(t)
	for _, c := range [][4]string{
		{"timestamptz", `, "time-zone" 'Asia/Tokyo'`, `"2026-02-01 10:00:00"`, "2026-02-01 01:00:00+00"},
		{"timestamptz OPTIONS (field 'v.at')", `, "time-zone" 'Asia/Tokyo'`, `{"at":"2026-02-01 10:00:00"}`, "2026-02-01 01:00:00+00"},
		{"timestamp", `, "time-zone" 'Asia/Tokyo'`, `"2026-02-01T10:00:00Z"`, "2026-02-01 19:00:00"},
		{"timestamptz", "", `"2026-02-01T00:00:59.9999996Z"`, "2026-02-01 00:01:00+00"},
		{"timestamp NOT NULL", "", `"2026-02-01 00:00:59.9999994"`, "2026-02-01 00:00:59.999999"},
		{"time", "", `"00:00:59.9999996"`, "00:01:00"},
		{"date", "", `"01.02.2026"`, "2026-02-01"},
		{"date[]", `, "date-order" 'DMY'`, `["01/02/2026",null]`, "{2026-02-01,NULL}"},
		{"date OPTIONS (unit 'days')", "", `-1`, "1969-12-31"},
		{"timestamp OPTIONS (unit 'seconds')", "", `1.5`, "1970-01-01 00:00:01.5"},
		{"timestamptz OPTIONS (unit 'milliseconds')", "", `"1500"`, "1970-01-01 00:00:01.5+00"},
		{"time OPTIONS (unit 'nanoseconds')", "", `1999`, "00:00:00.000001"},
	} {
		record := `{"v":` + c[2] + "}"
		r.save(record)
		for _, declare := range []func(string, string) string{topicT, fileT} {
			r.expect(`{"v":"`+c[3]+`"}`, "", declare("v "+c[0], ", format 'json'"+c[1])+"SELECT v::text FROM t", unkeyed(record))
		}
	}
	r.save("k,v\nx,01/02/26\n")
	r.expect(`{"v":"2026-02-01"}`, "", `SELECT v FROM read_csv('in', "date-order" => 'DMY')`)
	for _, option := range []string{`path 'x'`, `"debezium.text-forms" 'true'`, `"key.format" 'raw'`, `"unknown-fields" 'fail'`, `"text-as-bytes" 'utf8'`} {
		r.expect("", "has no effect", topicT("v int", ", "+option)+"TABLE t")
	}
}

func TestReading_ANULIsNamed(t *testing.T) {
	r := newRecordRig(t)
	r.save("k,v\nx,a\x00b\n")
	r.expect(rowstest.Fails, "NUL character", `SELECT v FROM read_csv('in')`)
}

// Rule Q101.
func TestReading_AColumnDoesNotDependOnTheOthers(t *testing.T) {
	r := newRecordRig(t)
	const asJSON, asCSV = ", format 'json'", ", format 'csv'"
	for _, c := range []struct{ table, content, want string }{
		{topicT(`t int, "T" int`, ""), `{"T":1}`, `{"t":null,"T":1}`},
		{fileT(`t int, "T" int`, asJSON), `{"T":1}`, `{"t":null,"T":1}`},
		{fileT(`t int, "T" int`, asCSV), "T,x\n1,2", `{"t":null,"T":1}`},
		{topicT(`a int OPTIONS (field 'x.id'), b int OPTIONS (field 'x.ID')`, ""), `{"x":{"ID":1}}`, `{"a":null,"b":1}`},
		{fileT(`cost int, "cost $" int`, asCSV), "cost $,x\n1,2", `{"cost":null,"cost $":1}`},
		{fileT(`price int, price_eur int`, asCSV), "price_eur\n1", `{"price":null,"price_eur":1}`},
		{fileT(`sales text, n int`, asCSV), "Sales\nsales,n\na,1", `{"sales":"a","n":1}`},
		{fileT(`a int NOT NULL, b int`, asCSV), "a,b\n,\n1,2", `{"a":1,"b":2}`},
		{fileT(`a float8, b float8`, asCSV+`, "csv.decimal-separator-scope" 'file'`), "a|b\n1.234|1,5", `{"a":1234,"b":1.5}`},
		{fileT(`n float8, s text OPTIONS (field 'n')`, asCSV+`, "decimal-separator" ','`), "n;x\n1.234;1", `{"n":1234,"s":"1.234"}`},
		{fileT(`d date, s text OPTIONS (field 'd')`, asCSV), "d,x\n01.02.2026,1", `{"d":"2026-02-01","s":"01.02.2026"}`},
		{fileT(`n int, s text OPTIONS (field 'n')`, asCSV), "n,x\nnull,1", `{"n":null,"s":"null"}`},
	} {
		r.save(c.content)
		queries := map[string]string{"*": c.want}
		for s := rows.Fields([]byte(c.want)); s.Next(); {
			queries[string(s.Key)] = fmt.Sprintf("{%s:%s}", s.Key, s.Value)
		}
		for selected, want := range queries {
			if got := r.show(r.run(c.table+"SELECT "+selected+" FROM t", unkeyed(c.content))); got != want {
				t.Errorf("%s SELECT %s gives %s, want %s; %s", c.table, selected, got, want, r.said)
			}
		}
	}
}

func TestReading_ReportsAColumnThatIsNeverFound(t *testing.T) {
	r := newRecordRig(t)
	const connect = `{"schema":{"type":"struct"},"payload":{"amount":5}}`
	for record, says := range map[string]string{
		`{"amout":5}`: `if you mean "amout"`, `{"order":{"amount":5}}`: `"order.amount"`, connect: "connect-json",
		`{"op":"c","after":{"amount":5}}`: "debezium-json", `{}`: `"amount"`, `{"amount":null}`: "",
	} {
		r.expect(`{"amount":null}`, says, topicT("amount int", "")+"TABLE t", unkeyed(record))
	}
	r.expect(`{"amount":5}`, "", topicT("amount int", ", format 'connect-json'")+"TABLE t", unkeyed(connect))
	r.expect(`{"amount":null}`, "", topicT("amount int", `, "unknown-fields" 'ignore'`)+"TABLE t", unkeyed("{}"))
	r.expect(`{"h":null}`, `"h"`, topicT("h text OPTIONS (header 'h')", "")+"TABLE t", unkeyed("{}"))
	r.save(`{"a":{"b":1}}`)
	r.expect(`{"zip":null}`, `"zip"`, fileT("zip int OPTIONS (field 'a.zip')", ", format 'json'")+"TABLE t")
}

func TestReading_NamesTheCellThatMadeAColumnText(t *testing.T) {
	r := newRecordRig(t)
	r.save("city,n,price,day\na,10,$1,01/02/2026\nb,9,$2,\nc,?,$3,\n")
	r.expect(`{"min":"10"}`, `line 4 has "?"`, "SELECT min(n) FROM read_csv('in')")
	r.expect(`{"min":"a"}`, "", "SELECT min(city) FROM read_csv('in')")
	r.expect(`{"min":"01/02/2026"}`, "date-order", "SELECT min(day) FROM read_csv('in')")
	r.expect(rowstest.Fails, `line 2 has "$1"`, "SELECT city, sum(price) FROM read_csv('in') GROUP BY 1")
}
