package spelling

import "testing"

func TestNearest_Table(t *testing.T) {
	candidates := []string{"format", "topic", "csv.header"}
	for written, want := range map[string]string{"FORMAT": "format", "fromta": "format", "topics": "topic", "header": "csv.header", "path": ""} {
		if got := Nearest(written, candidates); got != want {
			t.Errorf("Nearest(%q) = %q, want %q", written, got, want)
		}
	}
}
