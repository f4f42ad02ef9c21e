//go:build full

package fileformat

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
)

func TestParquet_GoldenInBothDirections(t *testing.T) {
	columns, golden := rowstest.Golden(t)
	for codec, want := range map[string][]string{"gzip": golden, "snappy": slices.Repeat(golden, 120)} { // repeats get dictionaries
		path := save(t, "golden.parquet", write(t, "parquet&parquet.compression="+codec+"&columns="+columns, want))
		rowstest.Equal(t, "pyarrow", rowstest.Arrow(t, path), want)
		rowstest.Equal(t, "DuckDB", rowstest.DuckDB(t, "from read_parquet(?)", path), want)
		for _, theirs := range rowstest.Python(t, "testdata/rewrite.py", path) {
			rowstest.Equal(t, theirs, read(source(t, "parquet"), load(t, theirs), 253), want)
		}
	}
}

func TestParquet_StatisticsAreThoseOfArrow(t *testing.T) {
	columns, golden := rowstest.Golden(t)
	different := rowstest.Python(t, `import io, sys, pyarrow.parquet as pq
for path in sys.argv[1:]:
    pq.write_table(pq.read_table(path), theirs := io.BytesIO(), store_decimal_as_integer=True)
    for a, b in zip(*(pq.read_metadata(f).row_group(0).to_dict()["columns"] for f in (path, theirs))):
        if repr(a["statistics"]) != repr(b["statistics"]): print(a["path_in_schema"], a["statistics"]["min"])`,
		save(t, "golden", write(t, "parquet&columns="+columns, golden)), save(t, "orders", write(t, "parquet"+orderColumns, orders(45000))))
	rowstest.Equal(t, "only a column with NaN has no bounds", different, []string{"single None"})
}

func TestParquet_FullDictionaryContinuesPlain(t *testing.T) {
	var want []string
	for i := range 9000 {
		want = append(want, fmt.Sprintf(`{"a":"%0500d","b":null}`, i/3))
	}
	data := write(t, "parquet&columns=a STRING, b INT", want)
	rowstest.Equal(t, "pyarrow", rowstest.Arrow(t, save(t, "f.parquet", data)), want)
	rowstest.Equal(t, "ours", read(source(t, "parquet"), data, 9999), want)
}

func TestParquet_DeclaredColumns(t *testing.T) {
	data := string(write(t, "parquet&text-as-bytes=base64&columns=X INT, A ARRAY<BYTES>, B STRING", []string{`{"A":["/w==","aGk="],"B":"1"}`, `{"A":["aGk="],"B":"2"}`, `{"B":"x"}`}))
	expect(t, []string{"parquet&columns=a ARRAY<STRING>, b INT, c INT", data, "row 1: column a: the text is not valid", `{"a":["hi"],"b":2}`, "row 3: column b"}, 9)
	expect(t, []string{"parquet&columns=c INT", data, "none of the columns"}, 9)
	expect(t, []string{"parquet", strings.Replace(data, "hi", "ho", 1), "wrong checksum"}, 9)
}

func TestParquet_DurationsOfArrowKeepTheirUnit(t *testing.T) {
	path := save(t, "f.parquet", nil)
	rowstest.Python(t, `import sys, datetime, pyarrow as pa, pyarrow.parquet as pq
d = datetime.timedelta(seconds=90)
columns = {"kind": pa.array(["x"]).dictionary_encode(), "none": pa.nulls(1), "n": pa.array([2**64 - 1], pa.uint64())}
columns |= {unit: pa.array([d], pa.duration(unit)) for unit in ("s", "ms", "us", "ns")}
columns["laps"] = pa.array([[{"n": 1, "took": -d}]])
columns["by"] = pa.array([[("a", d)]], pa.map_(pa.large_string(), pa.duration("s")))
pq.write_table(pa.table(columns), sys.argv[1])`, path)
	data := load(t, path)
	const want = `{"kind":"x","none":null,"n":18446744073709551615,"s":"PT1M30S","ms":"PT1M30S","us":"PT1M30S","ns":"PT1M30S",` +
		`"laps":[{"n":1,"took":"-PT1M30S"}],"by":{"a":"PT1M30S"}}`
	rowstest.Equal(t, "all columns", read(source(t, "parquet"), data, 9), []string{want})
	rowstest.Equal(t, "for a type", read(typed(t, "parquet", "ms BIGINT"), data, 9), []string{strings.Replace(want, `"ms":"PT1M30S"`, `"ms":90000`, 1)})
	expect(t, []string{"parquet&columns=s STRING, ms BIGINT", string(data), `{"s":"PT1M30S","ms":90000}`}, 9)
	expect(t, []string{"parquet&parquet.durations=number", string(data), `"s":90,"ms":90000,`}, 9)
}

func TestParquet_IntervalsOfDuckDB(t *testing.T) {
	path := save(t, "f.parquet", nil)
	rowstest.DuckDB(t, "copy (select interval '14 months 2 days 90.5 seconds' a, interval '0 seconds' b) to '"+path+"'")
	expect(t, []string{"parquet", string(load(t, path)), `{"a":"P14M2DT1M30.5S","b":"PT0S"}`}, 9)
}

func FuzzParquet(f *testing.F) {
	// The files of other writers have more encodings, and no checksums to stop the fuzzer.
	small := write(f, "parquet&columns=a INT, c MAP<STRING, ARRAY<BOOLEAN>>", []string{`{"a":1,"c":{"x":[true,null],"xy":[]}}`, `{}`, `{"a":-70}`, `{"a":9}`})
	var seeds [][]byte
	for _, path := range rowstest.Python(f, "testdata/rewrite.py", save(f, "seed", small)) {
		seeds = append(seeds, load(f, path))
	}
	fuzz(f, "parquet", "&parquet.compression=uncompressed", 5000, seeds)
}
