package filesource

import (
	"archive/zip"
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

// zipped returns an archive with the given pairs of name and content.
func zipped(t *testing.T, method uint16, pairs ...string) string {
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	for ; len(pairs) > 0; pairs = pairs[2:] {
		f, err := w.CreateHeader(&zip.FileHeader{Name: pairs[0], Method: method})
		require.NoError(t, err)
		_, err = f.Write([]byte(pairs[1]))
		require.NoError(t, err)
	}
	require.NoError(t, w.Close())
	return b.String()
}

func TestZip_IsReadIfItHasOneDataFile(t *testing.T) {
	var many []string
	for i := range 10_000 {
		many = append(many, fmt.Sprint(i, ".csv"), "")
	}
	one := zipped(t, zip.Store, "a.csv", "id\n1\n")
	for want, content := range map[string]string{
		`{"id":"1"}`:                             one,
		`{"id":"2"}`:                             zipped(t, zip.Deflate, "d/", "", "d/a.csv", "id\n2\n", "__MACOSX/d/._a.csv", "x", "d/.DS_Store", "x", "README.txt", "x"),
		`2 data files ("a.csv", "licenses.csv")`: zipped(t, zip.Deflate, "a.csv", "id\n1\n", "licenses.csv", "id\n1\n"),
		"save it as CSV":                         zipped(t, zip.Deflate, "[Content_Types].xml", "", "xl/workbook.xml", ""),
		"without a data file":                    zipped(t, zip.Deflate),
		`"a.csv.gz" is not plain text`:           zipped(t, zip.Deflate, "a.csv.gz", "x"),
		"a great many files":                     zipped(t, zip.Store, many...),
		"not a valid zip file":                   one[:len(one)-30],
		"checksum error":                         strings.Replace(one, "id\n1", "id\n7", 1),
	} {
		r := newRig(t)
		r.write("a.zip", content)
		got, err := r.readAll(r.source("", "format", "csv"))
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestZip_ContinuesInTheMiddle(t *testing.T) {
	var text strings.Builder
	for i := range 200_000 {
		fmt.Fprintln(&text, i)
	}
	r := newRig(t)
	r.write("a.zip", zipped(t, zip.Deflate, "a.txt", text.String()))
	var got []string
	for range 3 {
		lines, err := r.attempt("", 70_000)
		require.NoError(t, err)
		got = append(got, lines)
	}
	if strings.Join(got, " ") != strings.Join(strings.Fields(text.String()), " ") {
		t.Error("three attempts have not read each line once")
	}
}
