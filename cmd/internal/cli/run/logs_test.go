package run

import (
	"strings"
	"testing"
)

func TestLastLines_OfAnyFile(t *testing.T) {
	long := strings.Repeat("x", 10_000)
	for _, c := range []struct {
		text string
		n    int
		want string
	}{
		{"a\nb\nc\n", 2, "b\nc\n"}, {"a\nb\nc", 1, "c"}, {"a\nb\n", 0, ""}, {"a\n", 9, "a\n"}, {"", 3, ""}, {"a\n" + long + "\nb\n", 2, long + "\nb\n"},
	} {
		from, err := lastLines(strings.NewReader(c.text), c.n)
		if err != nil || c.text[from:] != c.want {
			t.Errorf("%.20q, %d: from %d, %v", c.text, c.n, from, err)
		}
	}
}
