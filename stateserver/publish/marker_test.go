package publish

import (
	"bytes"
	"strings"
	"testing"
)

func TestMarker_ReadsWhatItWrites(t *testing.T) {
	hash := bytes.Repeat([]byte{0xab}, 32)
	for _, m := range []marker{{}, {n: 7, prev: 5, hash: hash}, {n: 9}, {n: 9, prev: 2, closed: true}} {
		text := m.text("j/op/0")
		if len(text) > 300 {
			t.Errorf("%d bytes: %s", len(text), text)
		}
		got, err := parseMarker("j/op/0", int64(m.n), text)
		if err != nil || got.n != m.n || got.prev != m.prev || got.closed != m.closed || !bytes.Equal(got.hash, m.hash) {
			t.Errorf("%s is read as %+v (%v)", text, got, err)
		}
	}
	if text := (marker{n: 7, prev: 5, hash: hash}).text("j/op/0"); text != `{"format":1,"sink":"j/op/0","n":7,"prev":5,"hash":"`+strings.Repeat("ab", 32)+`"}` {
		t.Errorf("the text is %s", text)
	}
}

func TestMarker_OfSomebodyElse(t *testing.T) {
	for text, want := range map[string]string{
		"":                                   "not a marker",
		"5":                                  "not a marker",
		`{"format":2,"sink":"j/op/0","n":5}`: "format is 2",
		`{"format":1,"sink":"j/op/1","n":5}`: `sink "j/op/1"`,
		`{"format":1,"sink":"j/op/0","n":6}`: "metadata says 6",
		`{"format":1,"sink":"j/op/0","n":5,"hash":"zz"}`: "hash",
		strings.Repeat(" ", 5000):                        "5000 bytes",
	} {
		if _, err := parseMarker("j/op/0", 5, text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60q: %v, want %q", text, err, want)
		}
	}
}

func FuzzMarker(f *testing.F) {
	f.Add(int64(7), marker{n: 7, prev: 5, hash: make([]byte, 32)}.text("s"))
	f.Add(int64(0), marker{closed: true}.text("s"))
	f.Add(int64(-1), "")
	f.Add(int64(1), `{"format":1,"sink":"s","n":1,"hash":"00","more":[1]}`)
	f.Fuzz(func(t *testing.T, offset int64, text string) {
		m, err := parseMarker("s", offset, text)
		if err != nil {
			return
		}
		again, err := parseMarker("s", offset, m.text("s"))
		if err != nil || again.n != m.n || again.prev != m.prev || again.closed != m.closed || !bytes.Equal(again.hash, m.hash) {
			t.Errorf("%+v is written, and read as %+v (%v)", m, again, err)
		}
	})
}
