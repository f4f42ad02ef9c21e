package fileformat

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/rows"
)

func TestWriter_TellsBytesFromText(t *testing.T) {
	const columns = "&columns=name STRING, raw BYTES, doc JSON"
	for _, format := range []string{"csv", "json", "parquet"} {
		for _, c := range [][3]string{
			{"", `{"name":"\u0061Gk=","raw":"\u0061Gk=","doc":["\u0061Gk="]}`, `{"name":"hi","raw":"aGk=","doc":["aGk="]}`},
			{"&text-as-bytes=base64", `{"name":["\u0061Gk="],"raw":"aGk=","doc":"\u00e9"}`, `{"name":"[\"aGk=\"]","raw":"aGk=","doc":"\u00e9"}`},
			{"", `{"name":"\u002B491","raw":"","doc":1}`, `{"name":"+491","raw":"","doc":1}`},
			{"", `{"name":"a","raw":"hi!","doc":1}`, `{"name":"a","raw":"aGkh","doc":1}`},
			{"&bytes-as-text=base64", `{"name":"\u002fw==","raw":"","doc":1}`, `{"name":"/w==","raw":"","doc":1}`},
			{"&text-as-bytes=utf8", `{"name":"aGk=","raw":"user","doc":1}`, `{"name":"aGk=","raw":"dXNlcg==","doc":1}`},
			{"&text-as-bytes=utf8", `{"name":"a","raw":"\u0061Gk=","doc":1}`, `{"name":"a","raw":"aGk=","doc":1}`},
		} {
			if got := read(source(t, format+columns), write(t, format+columns+c[0], c[1:2]), 10); !slices.Equal(got, c[2:]) {
				t.Errorf("%s%s: %s came back as %s, want %s", format, c[0], c[1], got, c[2])
			}
		}
		for row, want := range map[string]string{`{"name":"\u002fw=="}`: "column name", `{"raw":"user"}`: "column raw"} {
			if err := sink(t, format+columns+"&text-as-bytes=reject", io.Discard).Write([]byte(row)); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %s gave %v, want a rejection of the %s", format, row, err, want)
			}
		}
	}
}

func TestWriter_DoesNotGuessWhetherTextIsBase64(t *testing.T) {
	for _, format := range []string{"csv", "json", "parquet"} {
		for _, row := range []string{`{"raw":"user"}`, `{"raw":"deadbeef"}`, `{"raw":"aGk="}`, `{"all":["user"]}`} {
			err := sink(t, format+"&columns=raw BYTES, all ARRAY<BYTES>", io.Discard).Write([]byte(row))
			if !errors.As(err, new(*rows.Mismatch)) || !strings.Contains(err.Error(), "text-as-bytes") {
				t.Errorf("%s: %s gave %v, want a stop that names text-as-bytes", format, row, err)
			}
		}
	}
}

func TestWriter_WithoutColumnsBytesAreBase64(t *testing.T) {
	for format, want := range map[string]string{"csv": "raw\naGk=\n", "json": `{"raw":"aGk="}` + "\n"} {
		if got := string(write(t, format, []string{`{"raw":"\u0061Gk="}`})); got != want {
			t.Errorf("%s: got %q, want %q", format, got, want)
		}
	}
}

func TestReader_TakesAnEscapeForText(t *testing.T) {
	const want = `{"name":"aGk="}`
	if got := read(source(t, "json&columns=name STRING"), []byte(`{"name":"\u0061Gk="}`), 10); !slices.Equal(got, []string{want}) {
		t.Errorf("got %s, want %s", got, want)
	}
}
