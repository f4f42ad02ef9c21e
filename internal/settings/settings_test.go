package settings

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/flinkunits"
	"github.com/holdfast-io/holdfast/internal/require"
)

type shared struct {
	Zone *time.Location `key:"time-zone"`
}

type example struct {
	shared
	Table string          `key:"table" required:"true" doc:"a|b"`
	Mode  string          `key:"sink.mode" default:"append" choices:"append,upsert"`
	Wait  time.Duration   `key:"wait" default:"5 s" min:"1 s"`
	Size  flinkunits.Size `key:"size" max:"1 mb"`
	Count int             `key:"count"`
	Sync  bool            `key:"sync" default:"true"`
	Key   []string        `key:"key"`
}

func TestFill_EveryType(t *testing.T) {
	var got example
	var second shared
	require.NoError(t, Fill(map[string]string{
		"table": " t", "sink.mode": "UPSERT", "size": "2kb", "count": "-3", "key": "a, b;c", "time-zone": "UTC",
	}, &got, &second))
	want := example{shared{time.UTC}, " t", "upsert", 5 * time.Second, 2048, -3, true, []string{"a", "b", "c"}}
	if !reflect.DeepEqual(got, want) || second.Zone != time.UTC {
		t.Errorf("got %+v and %+v, want %+v", got, second, want)
	}
}

func TestFill_NamesTheMistake(t *testing.T) {
	for _, c := range [][3]string{
		{"tabel", "x", "did you mean table?"}, {"mode", "x", "did you mean sink.mode?"}, {"something", "", "the properties are time-zone, table"},
		{"table", "", "table is required"}, {"sink.mode", "x", "one of append, upsert"}, {"wait", "1", "at least 1 s"},
		{"size", "1gb", "at most 1 mb"}, {"count", "1.5", "whole number"}, {"sync", "2", "neither true nor false"}, {"time-zone", "Local", "such as UTC"},
	} {
		properties := map[string]string{"table": "t"}
		properties[c[0]] = c[1]
		if err := Fill(properties, &example{}); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%s=%s: got %v, want %q", c[0], c[1], err, c[2])
		}
	}
}

func TestTable_HasEachKeyOnce(t *testing.T) {
	got := Table(example{}, &shared{})
	if strings.Count(got, "`time-zone`") != 1 || !strings.Contains(got, "| `table` | text | required | a\\|b |\n") {
		t.Errorf("unexpected table:\n%s", got)
	}
}
