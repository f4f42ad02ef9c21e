package fileformat

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows"
)

// within returns a file whose reader is charged to a budget of so many bytes.
func within(t *testing.T, limit int64, data []byte) (rows.File, *budget.Budget) {
	in, b := file(data), budget.New("n", limit)
	_, in.Memory = b.Hold(t.Context(), "job", budget.Readers)
	in.TempDir = t.TempDir()
	return in, b
}

// heapFallsTo waits, because text readers keep a spare buffer for a few seconds.
func heapFallsTo(bytes int64) bool {
	for range 120 {
		if heap() <= bytes {
			return true
		}
		time.Sleep(250 * time.Millisecond)
	}
	return false
}

func TestReader_AwaitsALargeRowAndGivesItsMemoryBack(t *testing.T) {
	large := `{"a":"` + strings.Repeat(`x\"`, 2<<20) + `"}`
	for _, name := range []string{"csv", "json", "parquet", "text"} {
		text := name
		if name != "text" {
			text += "&columns=a STRING"
		}
		data := write(t, text, []string{large, large, `{"a":"y"}`})
		in, b := within(t, 256<<20, data)
		before := heap()
		r, err := source(t, text).NewReader(in, nil)
		require.NoError(t, err)
		for _, isLarge := range []bool{true, true, false} {
			row, err := r.Next()
			require.NoError(t, err)
			if len(row) >= len(large) != isLarge || in.Memory.HoldsRecord() != isLarge {
				t.Errorf("%s: got %d bytes and %v", name, len(row), b.Holdings())
			}
		}
		if name != "parquet" && !heapFallsTo(before+2<<20) { // Parquet has its page
			t.Errorf("%s still holds %d bytes", name, heap()-before)
		}
		if _, err := r.Next(); !errors.Is(err, io.EOF) {
			t.Errorf("%s ends with %v", name, err)
		}

		in, _ = within(t, 4<<20, data)
		if got, _ := readSome(source(t, text), in, nil, 1); !strings.HasPrefix(got[0], "*budget.Excess") {
			t.Errorf("%s: got %.100s on a node that is too small", name, got[0])
		}
	}
}

// Each of these bytes takes six in a row.
func TestCSV_ControlCharactersDoNotOutgrowARow(t *testing.T) {
	for _, columns := range []int{1, 15} {
		header := "c" + strings.Join(strings.Split("abcdefghijklmno"[:columns], ""), ",c")
		line := strings.Repeat(strings.Repeat("\x00", 15<<20/columns)+",", columns)
		in, _ := within(t, 64<<20, []byte(header+"\n"+line[:len(line)-1]+"\n"))
		before := heap()
		r, err := source(t, "csv").NewReader(in, nil)
		require.NoError(t, err)
		_, err = r.Next()
		if err == nil || !strings.Contains(err.Error(), "larger than 16 MiB") {
			t.Errorf("%d columns: got %v", columns, err)
		}
		if held := heap() - before; held > 48<<20 {
			t.Errorf("%d columns: the reader holds %d bytes", columns, held)
		}
		r.Close()
	}
}

func TestText_TheWindowOfZstdIsCharged(t *testing.T) {
	const frame = "\x28\xb5\x2f\xfd\x00\x80" + "\x11\x00\x00" + "x\n" // a window of 64 MiB, and one raw block
	for limit, want := range map[int64]string{128 << 20: `"x"`, 32 << 20: "*budget.Excess"} {
		in, _ := within(t, limit, []byte(frame))
		if got, _ := readSome(source(t, "text"), in, nil, 1); !strings.HasPrefix(got[0], want) {
			t.Errorf("with %d bytes: got %s, want %s", limit, got[0], want)
		}
	}
}
