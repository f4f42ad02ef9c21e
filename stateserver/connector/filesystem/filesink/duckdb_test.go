//go:build full

package filesink_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
	"github.com/holdfast-io/holdfast/stateserver/publish/publishtest"
)

func TestPartitions_ValuesStayNames(t *testing.T) {
	r := local(t)
	sink, dir := r.sink("format", "parquet", "columns", "id INT, city STRING", "partition-by", "city")
	var values []string
	for i, city := range []string{`"../../x"`, `"a/b=c"`, `"100%2F"`, `"São Paulo"`, `".."`, `"tab\t*?"`, `null`} {
		values = append(values, fmt.Sprintf(`{"id":%d,"city":%s}`, i, city))
	}
	sink.Publish(t)
	sink.Write(t, values...)
	rowstest.Equal(t, "pyarrow's rows", slices.Sorted(slices.Values(rowstest.Arrow(t, dir))), values)
	rowstest.Equal(t, "DuckDB's rows", rowstest.DuckDB(t, "select id, city from read_parquet(?) where id < 6 order by id", dir+"/**/*.parquet"), values[:6])
	if all := glob(t, r.path+"/*"); len(all) != 1 {
		t.Errorf("files were written outside the directory: %q", all)
	}
	sink.Complete(t, publishtest.Rows(`{"city":"`+strings.Repeat("x", 300)+`"}`))
	sink.AwaitProblem(t, "too long for the name of a directory")
}
