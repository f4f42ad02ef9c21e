package backup

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/config"
)

func TestAfter_IsTheNextMultiple(t *testing.T) {
	nightly := config.Backup{Interval: 24 * time.Hour, Offset: 3 * time.Hour}
	for now, want := range map[string]string{
		"2030-01-01T02:59:59Z":      "2030-01-01T03:00:00Z",
		"2030-01-01T03:00:00Z":      "2030-01-02T03:00:00Z",
		"2030-01-01T03:30:00+02:00": "2030-01-01T03:00:00Z",
	} {
		at, err := time.Parse(time.RFC3339, now)
		if got := after(nightly, at).UTC().Format(time.RFC3339); err != nil || got != want {
			t.Errorf("after %s: %s, want %s (%v)", now, got, want, err)
		}
	}
}

func TestUnwanted_SparesTheLastSavepointOfAJob(t *testing.T) {
	at := func(name string, second int64, complete bool, path string) *backup {
		return &backup{name: name, began: time.Unix(second, 0), complete: complete, Savepoints: []savepoint{{Job: "orders", Path: path}}}
	}
	others := []*backup{at("later", 10, false, ""), at("broken off", 8, false, ""), at("7", 7, true, ""), at("6", 6, true, ""), at("5", 5, true, "there"), at("4", 4, true, "there")}
	for path, want := range map[string][]string{"": {"broken off", "6", "4"}, "there": {"broken off", "6", "5", "4"}} {
		var got []string
		for _, b := range unwanted(at("9", 9, true, path), others, 2) {
			got = append(got, b.name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("with the savepoint %q in the newest: %q, want %q", path, got, want)
		}
	}
}
