package refusal

import (
	"strings"
	"testing"
)

func TestRender_PointsAtTheCharacter(t *testing.T) {
	const script = "SELECT\r\n\t'é', now()\r\nFROM t"
	got := Unsupported(int32(strings.Index(script, "now")), "now()", "use a column").Render(script)
	if want := "line 2, column 7: now() is not supported\n   'é', now()\n        ^\nhint: use a column"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestRender_StaysShort(t *testing.T) {
	for _, offset := range []int32{-1, 0, 5000, 10000, 10001} {
		if got := At(offset, "42601", "wrong").Render(strings.Repeat("x", 10000)); len(got) > 250 || !strings.Contains(got, "wrong") {
			t.Errorf("at %d: want a short text with the message, got %s", offset, got)
		}
	}
}
