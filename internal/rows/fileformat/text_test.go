package fileformat

import (
	"compress/gzip"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows"
)

func inUTF16(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

const (
	pair    = "csv&columns=a INT, b STRING"
	triple  = "csv&columns=a INT, b INT, c STRING"
	numbers = "csv&columns=a DECIMAL"
	dates   = "csv&columns=b TIMESTAMP"
	oneX    = `{"a":1,"b":"é"}`
	nulls   = `{"a":null,"b":null}`
	textX   = `{"a":"1","b":"é"}`
)

// savedFiles have properties, a file, and a part of each record or error.
var savedFiles = [][]string{
	{pair, "\uFEFFa,b\r\n1,é", oneX},
	{pair, inUTF16(binary.LittleEndian, "\uFEFFa\tb\r\n1\té\r\n1\té"), oneX, oneX},
	{pair, inUTF16(binary.BigEndian, "\uFEFFa,b\n1,é\n1,") + "\xd8\x00", oneX, "line 3: the text is not valid"},
	{pair, inUTF16(binary.LittleEndian, "a,b\n1,é"), "set encoding to utf-16le"},
	{pair + "&encoding=utf-16be", inUTF16(binary.BigEndian, "a,b\n1,é"), oneX},
	{pair + "&encoding=latin-1", inUTF16(binary.BigEndian, "\uFEFFa,b\n1,é"), oneX},
	{pair + "&encoding=latin-1", "\uFEFFa,b\n1,é", oneX},
	{pair, "\xff\xfe\x00\x00a\x00\x00\x00", "UTF-32"},
	{pair, "\x00\x00\xfe\xff\x00\x00\x00a", "UTF-32"},
	{pair, "a,b\n1,\xe9\n1,é", "set encoding", oneX},
	{pair + "&encoding=latin-1", "a,b\n1,\xe9", oneX},
	{pair, "Orders, 2026\r\r B ;c;A;\r é ;;1;\r;;;\r  \r", oneX},
	{pair, "sep=:\na:b\n1: \"é\" ", oneX},
	{pair + "&csv.header=false&csv.allow-comments=true", "#\"\n1|é", oneX},
	{pair, "1,é", "set csv.header to false"},
	{pair, "a,b\n1,\"x\ny\"\n1\n1,x,\na,b\n,\"\"", `"x\ny"`, "line 4: expected 2 fields", "got 3", "repeats the header", `{"a":null,"b":""}`},
	{pair, "a,b\n1,\"open\n1,é\n1,\"é\"\n1,5\" disk", "line 2: a quote is not closed", oneX, oneX, `5\" disk`},
	{pair, "a,b\n,\n\n1,é\n,\n", nulls, oneX, nulls},
	{pair, "a,b\r\n,\r\n,\r\n1,é\r\n,\r\n1,é\r\n,\r\n\r\n,", nulls, nulls, oneX, nulls, oneX},
	{"csv&columns=a INT NOT NULL, b STRING", "a,b\n,\n1,é\n,\n", oneX},
	{"csv&columns=a STRING NOT NULL", "a\nx\n\n\"\"\n\n", `"x"`, `""`},
	{"csv", "a\n\nx\n\n", "null", `"x"`, "null"},
	{pair, "a,b\n 1 ,  x ", `{"a":1,"b":"  x "}`},
	{pair, "a, b\n1, é", oneX},
	{pair + "&csv.trim-spaces=true", "a,b\n1, é", oneX},
	{pair + "&csv.trim-spaces=false", "a, b\n1, é", `" é"`},
	{pair, "a\tb\n1\t\"x\"\n2\t\"y\n3\t\"z\" 2", `"\"x\""`, `"\"y"`, `"\"z\" 2"`},
	{"csv", "a|b\n1|\"y", `"\"y"`},
	{pair, "a\tb\n1\t\"x\ny\"\n2\t\"y", `"x\ny"`, "csv.disable-quote-character"},
	{pair, "\"a\"\tb\n2\t\"y", "csv.disable-quote-character"},
	{pair, "a\tb\n1\t\"5\\\" disk\"", "csv.escape-character"},
	{pair, "a\tb\n1\t\"x\n2\t12\"\n1\té", "line 2: quotes enclose several lines", oneX},
	{pair + "&csv.disable-quote-character=false", "a\tb\n1\t\"x\n2\t12\"", `"x\n2\t12"`},
	{pair, "a,b\n\"x,1\n2,12\"", "csv.disable-quote-character"},
	{pair, "a,B, B\n1,2,3", "both named"},
	{pair + " NOT NULL", "a,b\n1,", `{"a":1,"b":""}`},
	{pair + " NOT NULL", "a\n1", `Mismatch f: the file has no column "b"`},
	{pair + ", amount INT", "a,Amount (EUR)\n1,2", `but has "Amount (EUR)"; if you mean that one, name the field amount_eur`},
	{"csv&columns=cost_total INT, temp_c INT", "Cost Total $,Temp (°C)\n1,2", `{"cost_total":1,"temp_c":2}`},
	{"csv&columns=share INT", "Share %,Share\n1,2", `{"share":2}`},
	{pair + ", share INT", "a,Share %,Share $\n1,2,3", `no column "share"`},
	{pair + "&csv.null-literal=NA&csv.trim-spaces=false", "a,b\nNA,\"NA\"\n 1, x ", `{"a":null,"b":"NA"}`, `{"a":1,"b":" x "}`},
	{pair, "a,b\nNA,NA\n#N/A,\n\\N,\n#DIV/0!,\nNaN,1", `{"a":null,"b":"NA"}`, `{"a":null`, `{"a":null`, "expected a number", "cannot hold NaN"},
	{pair, "```csv\na,b\nkg,\n1,é\nTotal,1\n```", "row of units", oneX, "row of totals", "code fence"},
	{"csv&columns=firstName BOOLEAN", "First Name\nYES\nmaybe", `{"firstName":true}`, "column firstName"},
	{"csv", "Orders;\n;\na;b\n1;é", textX},
	{"csv", "Orders\na,b\n1,é", textX},
	{"csv", "name\nSmith, J\nDoe, J", "csv.skip-lines"},
	{"csv&csv.skip-lines=1", "x,y\na,b\n1,é", textX},
	{"csv", "a,b;c\n1,2;3", "set csv.field-delimiter"},
	{"csv", "a,a,a_1,a\n1,2,3,4", `{"a":"1","a_1":"2","a_1_1":"3","a_2":"4"}`},
	{"csv", "a,b\n1,é,\n1,é,\n", textX, textX},
	{pair, "a|b\n1|é|\n", oneX},
	{"json", oneX + oneX + " " + oneX + "\n" + oneX, oneX, oneX, oneX, oneX},
	{"json&columns=a INT, b STRING", "{\"a\":1,\n \"b\":\"é\"}\n" + oneX, oneX, oneX},
	{"csv", ",a\n0,007", `{"column1":"0","a":"007"}`},
	{"csv", "path\nhome|cart\nitem|42", "or to a comma for one column"},
	{"csv&csv.field-delimiter=,", "path\nhome|cart", `{"path":"home|cart"}`},
	{"csv&csv.field-delimiter=;", "Orders\na;b\n1;é", textX},
	{"csv", "x,y\n7,8\n\na,b,c\n1,2,3\n4,5,6", "line 1 is above the header, but could be a row"},
	{numbers, "a\nNaN\n-inf\nn/a", `{"a":"NaN"}`, `{"a":"-Infinity"}`, `{"a":null}`},
	{"json&columns=a DECIMAL", `{"a":NaN}` + "\n" + `{"a":"-Infinity"}` + "\n" + `{"a":"n/a"}`, `{"a":"NaN"}`, `{"a":"-Infinity"}`, `{"a":null}`},
	{"csv&columns=a DECIMAL(5, 2)", "a\nNaN", "cannot hold NaN"},
	{"json&columns=a DECIMAL(5, 2)", `{"a":NaN}`, "expected a decimal"},
	{triple, "a,b\n1,2\na,b,c\n3,4,x", "lines 1 and 3 both look like a header"},
	{triple, "a\n1\n\na,b,c\n3,4,x", "lines 1 and 4 both look like a header"},
	{triple, "\"A\";\"B\"\n1;2\na,b,c\n3,4,x", "lines 1 and 3 both look like a header"},
	{"csv", "a,b\n1,2\n\na,b,c,d,e\n1,2,3,4,5\n1,2,3,4,5", "lines 1 and 4 both look like a header"},
	{triple, "1,2\na,b,c\n3,4,x", "line 1 is above the header, but could be a row"},
	{triple, "a,2026\nShop,7\na,b,c\n3,4,x", `{"a":3,"b":4,"c":"x"}`},
	{triple + "&csv.skip-lines=2", "a,b\n1,2\na,b,c\n3,4,x", `{"a":3,"b":4,"c":"x"}`},
	{pair, "1,é\na,b\n1,é", "line 1 is above the header, but could be a row"},
	{pair, "Orders,2026\na,b\n1,é", oneX},
	{pair, `a,b` + "\n" + `1,"5\" disk"`, "set csv.escape-character"},
	{pair + `&csv.escape-character=\`, "a,b\n" + `1,"\"5\", \\"` + "\n" + `1,"C:\x"""` + "\n" + `1,a\\`, `"\"5\", \\"}`, `"C:\\x\""}`, `"a\\\\"}`},
	{"csv&columns=a DECIMAL, b DECIMAL", "a,b\n1.759,40\n2,\"12,5\"", "column a: the point or comma", `{"a":"2","b":"12.5"}`},
	{"csv&columns=a DECIMAL, b DECIMAL", "a;b\n1.5;1,5\n1.234;1.234", `{"a":"1.5","b":"1.5"}`, `{"a":"1.234","b":"1234"}`},
	{pair, "a,b\n\"1,234\",\n\"2,000\",", `"a":1234`, `"a":2000`},
	{pair, "a;b\n1.234;\n2.000;", `"a":1234`, `"a":2000`},
	{pair, "a,b\n1.234,", "column a"},
	{pair, "a;b\n2.000;", "set decimal-separator"},
	{"csv", "PK\x03\x04", "not a valid zip file"},
	{numbers, "a;b\n1.234;\n12,5;\n1\u00a0234,5;\n(7);\n−１;\n007;", `"1234"`, `"12.5"`, `"1234.5"`, `"-7"`, `"-1"`, `"7"`},
	{numbers, "a;b\n1.234;\n1,234;", "set decimal-separator", "set decimal-separator"},
	{numbers, "a\n1.234\n\"1,234\"\n5 kg\n2²", `"1.234"`, "set decimal-separator", "without a unit", "without a unit"},
	{numbers, "a\n1.5\n\"1,234\"", `"1.5"`, `"1234"`},
	{numbers + "&decimal-separator=,", "a;b\n1,234;\n1.5;", `"1.234"`, "does not fit decimal-separator"},
	{dates, "b\n01/02/2026\n1.2.2026\n\"Feb 1, 2026 12:05 AM\"\n2026/2/1 1:05 pm\n46054\n1/2/26\n20260201",
		"set date-order", "2026-02-01T", "2026-02-01T00:05", "2026-02-01T13:05", "got a number", "two digits", "2026-02-01T"},
	{dates, "b\n01/02/2026\n01/13/2026", "2026-01-02", "2026-01-13"},
	{dates + "&date-order=DMY", "b\n1/2/26\n01/13/2026", "2026-02-01", "line 3: column b"},
	{"json", "\uFEFF" + oneX + "\r\n \r{\"a\":None}\n{\"a\":{\"b\":1,\"b\":2}}\n3\n{\"a\":", oneX, "line 3: the text is not valid JSON at byte 6", "twice", "expected an object", "line 6"},
	{"json", "[\n " + oneX + ",\n 1,\n {\"}\\\"\":\n[]}\n]\n", oneX, "line 3", `[]}`},
	{"json", "[" + oneX + ",", oneX, "cut off"},
	{"json", "{\n \"a\": 1\n}\n{\n \"a\": 2\n}", `"a": 1`, `"a": 2`},
	{"json&columns=a INT, b STRING", `{"b":"é","c":0,"a":"1"}`, oneX},
	{"json", `{"a":[NaN,-Infinity],"b":"\"NaN"}`, `{"a":["NaN","-Infinity"],"b":"\"NaN"}`},
	{"json&columns=a DATE, b INT, c STRING", `{"a": "01/02/2026", "b": "n/a", "c": "n/a"}` + "\n" + `{"a": "1\/13\/2026"}`, `{"a":"2026-01-02","b":null,"c":"n/a"}`, "2026-01-13"},
	{"json&columns=a DATE", `[{"a":"01/02/2026"},{"a":"1 Feb 2026"},{"a":"soon"}]`, "set date-order", "2026-02-01", "expected a date"},
	{"json&columns=a DATE&date-order=DMY", `{"a":"01/02/2026"}`, "2026-02-01"},
	{"text", "a\"\r\n\n\xff\nb", `"a\""`, `""`, "line 3", `"b"`},
}

func expect(t *testing.T, c []string, step int) {
	t.Helper()
	got, want := read(source(t, c[0]), []byte(c[1]), step), c[2:]
	ok := len(got) == len(want)
	for i := 0; ok && i < len(got); i++ {
		ok = strings.Contains(got[i], want[i])
	}
	if !ok {
		t.Errorf("%s of %.100q:\n got %.200q\nwant %q", c[0], c[1], got, want)
	}
}

func TestText_FilesAsPeopleSaveThem(t *testing.T) {
	for _, c := range savedFiles {
		expect(t, c, 1)
		expect(t, c, 99)
	}
}

func TestCSV_ANewFieldAdvisesToDeclareTheColumns(t *testing.T) {
	first, later := `{"a":1}`, `{"a":2,"b":3}`
	w := sink(t, "csv", new(strings.Builder))
	require.NoError(t, w.Write([]byte(first)))
	if err := w.Write([]byte(later)); err == nil || !strings.Contains(err.Error(), "declare the columns") {
		t.Errorf("got %v, want the advice to declare the columns", err)
	}
	for remedy, want := range map[string]string{"columns=a INT, b INT": "a,b\n1,\n2,3\n", "unknown-fields=ignore": "a\n1\n2\n"} {
		if got := string(write(t, "csv&"+remedy, []string{first, later})); got != want {
			t.Errorf("with %s the file is %q, want %q", remedy, got, want)
		}
	}
}

func TestCSV_OneStrayCellDoesNotDecideItsColumn(t *testing.T) {
	expect(t, append([]string{numbers, "a\n\"12,5\"\n" + strings.Repeat("1.759\n", 21), `"12.5"`}, slices.Repeat([]string{"set decimal-separator"}, 21)...), 99)
}

func TestCSV_PropertiesOfTheFormerDefaults(t *testing.T) {
	const two = "csv&columns=a DECIMAL, b DECIMAL"
	for _, c := range [][]string{
		{pair, "a,b\n,\n1,é", nulls, oneX},
		{pair + "&csv.empty-rows=skip", "a,b\n,\n1,é", oneX},
		{pair + "&csv.rows-above-header=skip", "1,é\na,b\n1,é", oneX},
		{two, "a;b\n1,5;1,234", "set decimal-separator"},
		{two + "&csv.decimal-separator-scope=file", "a;b\n1,5;1,234", `{"a":"1.5","b":"1.234"}`},
	} {
		expect(t, c, 99)
	}
}

func TestCSV_StrayQuoteAfterTheHead(t *testing.T) {
	long := strings.Repeat("x", 300<<10)
	expect(t, []string{pair, "a\tb\n1\t" + long + "\n2\t\"y\n1\té\n3\t\"z\" 2\n1\té", `xx"}`, `"\"y"`, oneX, `"\"z\" 2"`, oneX}, 2)
}

func TestCSV_EmptyRowsBeyondABlock(t *testing.T) {
	const n = 100_000
	run := strings.Repeat(",\r\n", n)
	expect(t, slices.Concat([]string{pair, "a,b\r\n" + run + "1,é\r\n" + run}, slices.Repeat([]string{nulls}, n), []string{oneX}), 30_000)
}

func TestCSV_EmptyRowHasNoEventTime(t *testing.T) {
	in := file([]byte("a,b\n,\n1,é\n"))
	in.EventTime = "a"
	r, err := source(t, pair).NewReader(in, nil)
	require.NoError(t, err)
	row, err := r.Next()
	if said := r.(rows.Inferrer).Inferred(); string(row) != oneX || !strings.Contains(said, "skipped: 1") {
		t.Errorf("got %s, %v and the log %q; want the second row, and a count of the first", row, err, said)
	}
}

func TestJSON_WarnsOfDigitsThatAFloatLoses(t *testing.T) {
	for _, c := range []struct{ format, value, want string }{
		{"json", "1234567890.12345678", "long-numbers"},
		{"json", "[-0.1234567890123456789e5]", "long-numbers"},
		{"json&columns=v DECIMAL", "1234567890.12345678", ""},
		{"json", `"a\"1234567890.12345678"`, ""},
		{"json", "0.30000000000000004", ""},
		{"json", "0.10000000000000001", ""},
		{"json", "1.50000000000000000000", ""},
		{"json", "1.0000000000000000001e-999999999", ""},
	} {
		r, err := source(t, c.format).NewReader(file([]byte(`{"v":`+c.value+"}\n")), nil)
		require.NoError(t, err)
		if kind, _ := r.(rows.Warner).Warning(); kind != c.want {
			t.Errorf("%s in %s: got the warning %q, want %q", c.value, c.format, kind, c.want)
		}
	}
}

func TestCSV_SaysWhatItInferred(t *testing.T) {
	r, err := source(t, "csv&columns=a DOUBLE, b DATE, c INT").NewReader(file([]byte("Orders\n\na;b\n1,5;13/01/2026")), nil)
	require.NoError(t, err)
	const want = "the delimiter is ';'; the header is line 3; a has a decimal comma; b has the date order DMY; c is absent"
	if got := r.(rows.Inferrer).Inferred(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestText_OversizedRecordFailsAlone(t *testing.T) {
	large := strings.Repeat("x", rows.MaxRecord+100)
	expect(t, []string{pair, "a,b\n1,\"" + large + "\"\r\n1,é\n1", "line 2: the record is larger", oneX, "line 4"}, 9)
	expect(t, []string{"json", large + large + "\n" + oneX + "\n" + large, "line 1: the record is larger", oneX, "line 3"}, 1)
	expect(t, []string{pair, "a,b\n1," + large[200:] + "\n1,é", `xx"}`, oneX}, 9)
}

func TestText_EndlessLineIsNotReadToItsEnd(t *testing.T) {
	var head, member strings.Builder
	for text, to := range map[string]*strings.Builder{"a,b\n": &head, strings.Repeat("x", 8<<20): &member} {
		w := gzip.NewWriter(to)
		_, err := w.Write([]byte(text))
		require.NoError(t, errors.Join(err, w.Close()))
	}
	endless := strings.Repeat(member.String(), 1000)
	expect(t, []string{"json", endless, "line 1 has more than 256 MiB"}, 1)
	expect(t, []string{pair, head.String() + endless, "line 2 has more than 256 MiB"}, 1)
}

func TestText_RecordAcrossTheEndOfABlock(t *testing.T) {
	for n := 256<<10 - 30; n < 256<<10; n++ {
		expect(t, []string{pair, "a,b\n1," + strings.Repeat("x", n) + "\r\n1,\"\"\"é\r\n\" \r\n1", `xx"}`, `"\"é\r\n"}`, "line 5"}, 9)
	}
}

func TestText_WrittenBytes(t *testing.T) {
	for _, c := range [][3]string{
		{"csv&csv.escape-formulas=true", `{"=a":"=1+1","b":" @x","c":-1,"d":"-2.50","e":"-2+3"}`, "\"'=a\",b,c,d,e\n\"'=1+1\",\"' @x\",-1,-2.50,\"'-2+3\"\n"},
		{"csv", `{"a":"=1","b":"","c":null,"d":["x"]}`, "a,b,c,d\n=1,\"\",,\"[\"\"x\"\"]\"\n"},
		{"csv&columns=a DOUBLE, b STRING, c INT&decimal-separator=,&csv.field-delimiter=\\t&csv.header=false&csv.null-literal=N", `{"a":1.5,"b":"N"}`, "1,5\t\"N\"\tN\n"},
		{"json", "{\r\n\"a\":1}\n", "{\"a\":1}\n"},
		{"text", `"a\"b"`, "a\"b\n"},
	} {
		if got := string(write(t, c[0], c[1:2])); got != c[2] {
			t.Errorf("%s: got %q, want %q", c[0], got, c[2])
		}
	}
}

func fuzzText(f *testing.F, name string) {
	var seeds [][]byte
	for _, c := range savedFiles {
		if nameOf(c[0]) == name {
			seeds = append(seeds, []byte(c[1]))
		}
	}
	fuzz(f, name, "", 1000, append(seeds, write(f, name+"&compression=gzip", []string{oneX}), write(f, name+"&compression=zstd", []string{oneX})))
}

func FuzzCSV(f *testing.F)       { fuzzText(f, "csv") }
func FuzzJSONLines(f *testing.F) { fuzzText(f, "json") }
