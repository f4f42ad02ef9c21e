package probe

import (
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"
)

type hostile struct{}

func (hostile) String() string { panic("no") }

func TestText_ShowsAnyValue(t *testing.T) {
	cycle := map[string]any{}
	cycle["self"] = cycle
	for want, v := range map[string]any{
		`{"A":"<b>"}`:                 struct{ A *string }{new("<b>")},
		"{hidden:1}":                  struct{ hidden int }{1},
		"(2 bytes, not UTF-8) 0xff00": []byte{0xff, 0},
		"null":                        []byte(nil),
		"cannot be shown: no":         hostile{},
		"encountered a cycle":         cycle,
		"ä?...":                       strings.Repeat("ä", 1000),
	} {
		if got := (Record{Value: v}).sample().Value; !strings.Contains(got, want) || len(got) > MaxTextBytes {
			t.Errorf("got %q, want %q in it", got, want)
		}
	}
}

func TestTap_ClosesByCountAndByTime(t *testing.T) {
	for wait, want := range map[time.Duration]int{time.Hour: 2, -time.Second: 0} {
		s := NewSamples()
		tap := s.Tap("op")
		tap.Open(2, wait)
		for n := range 5 {
			tap.Add(Record{Value: n})
		}
		if got := len(s.Take()); got != want || tap.IsOpen() || s.Wanted() != nil {
			t.Errorf("waiting %v: %d samples, want %d; open: %v", wait, got, want, tap.IsOpen())
		}
	}
}

type secret string

func (secret) LogValue() slog.Value { return slog.StringValue("hidden") }

func TestLog_KeepsTheNewestLinesWithoutSecrets(t *testing.T) {
	var l Log
	log := l.Tee(slog.New(slog.NewTextHandler(io.Discard, &slog.HandlerOptions{Level: slog.LevelDebug}))).With("a", 1).WithGroup("g")
	for n := range 250 {
		log.Warn("line", "n", n, slog.Group("db", "password", secret("1234")))
		log.Debug("detail")
	}
	lines := l.Take()
	if want := "line a=1 g.n=150 g.db.password=hidden"; len(lines) != maxLines || lines[0].Text != want || lines[0].Level != "WARN" {
		t.Errorf("got %d lines from %v, want %d from %q", len(lines), lines[0], maxLines, want)
	}
}
