package render

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/internal/require"
)

// shown returns what an Output makes of a text that is written in pieces of `size` bytes.
func shown(t *testing.T, text string, size int) string {
	var b strings.Builder
	out := NewOutput(&b)
	for at := 0; at < len(text); at += size {
		_, err := out.Write([]byte(text[at:min(at+size, len(text))]))
		require.NoError(t, err)
	}
	return b.String()
}

func TestOutput_EscapesWhatControlsATerminal(t *testing.T) {
	for text, want := range map[string]string{
		"a\tb\nKöln 東京 🙂\n":          "a\tb\nKöln 東京 🙂\n",
		"\x1b]0;title\a\x1b[31m\r\b": `\x1b]0;title\a\x1b[31m\r\b`,
		"\u009b2J \x9b2J \x7f \x00":  `\u009b2J \x9b2J \u007f \x00`,
		"\u202eabc \U000e0001":       `\u202eabc \udb40\udc01`,
	} {
		for _, size := range []int{1, 2, 100} {
			if got := shown(t, text, size); got != want {
				t.Errorf("%q in pieces of %d bytes became %q, want %q", text, size, got, want)
			}
		}
	}
}

func TestOutput_KeepsItsOwnColours(t *testing.T) {
	if got, want := shown(t, Printable(Style{on: true}.Red("\x1b[31m\n")), 1000), "\x1b[31m"+`\x1b[31m\n`+"\x1b[0m"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestForData_LeavesAPipeAlone(t *testing.T) {
	const record = "\x1b\xff\r\n"
	var b strings.Builder
	_, err := ForData(NewOutput(&b)).Write([]byte(record))
	if err != nil || b.String() != record {
		t.Errorf("got %q and %v, want %q", b.String(), err, record)
	}
}

func FuzzOutput_JSONKeepsItsMeaning(f *testing.F) {
	for _, seed := range []string{"", "\x1b[2J", "\u009b\x7f\u2028\u200d\U000e0001\\", "\xc2"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var plain strings.Builder
		require.NoError(t, JSONLine(&plain, text))
		escaped := shown(t, plain.String(), 3)
		var want, got string
		require.NoError(t, json.Unmarshal([]byte(plain.String()), &want))
		if err := json.Unmarshal([]byte(escaped), &got); err != nil || got != want {
			t.Errorf("%s reads as %q (%v), want %q", escaped, got, err, want)
		}
		if line := Printable(text); !utf8.ValidString(line) || strings.ContainsFunc(line+strings.TrimSpace(escaped), unicode.IsControl) {
			t.Errorf("%q became %q and %q, want no control character", text, line, escaped)
		}
	})
}
