package demo

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/render"
)

// Timeline prints events with the seconds since the start, either as text or as one JSON object each.
type Timeline struct {
	Out   io.Writer
	Style render.Style
	JSON  bool

	mu    sync.Mutex
	began time.Time
}

// Event is a line of `demo -o json`.
type Event struct {
	TimeMs int64  `json:"time_ms"`
	Event  string `json:"event"`
	Text   string `json:"text"`
}

func (t *Timeline) print(event, text, styled string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.began.IsZero() {
		t.began = time.Now()
	}
	since := time.Since(t.began)
	if t.JSON {
		_ = render.JSONLine(t.Out, Event{since.Milliseconds(), event, text}) // a closed stdout does not end the demo
		return
	}
	fmt.Fprintf(t.Out, "%s  %s\n", t.Style.Dim(fmt.Sprintf("%6.2f s", since.Seconds())), styled)
}

// `say` prints a step of the demo.
func (t *Timeline) say(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	t.print("step", text, text)
}

// `kill` prints which process was killed.
func (t *Timeline) kill(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	t.print("kill", "SIGKILL "+text, t.Style.Red("SIGKILL")+" "+t.Style.Bold(text))
}

// `then` prints an event that followed a kill.
func (t *Timeline) then(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	t.print("then", text, "        "+text)
}

// `good` prints a check that passed, and `bad` prints a check that failed.
func (t *Timeline) good(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	t.print("good", text, t.Style.Green(text))
}

func (t *Timeline) bad(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	columns, _ := render.Size(t.Out)
	t.print("bad", text, t.Style.Red(render.Wrap(text, columns, len("  0.00 s  "))))
}

// `text` prints lines without a timestamp. It prints nothing if the output is JSON.
func (t *Timeline) text(format string, args ...any) {
	if t.JSON {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	fmt.Fprintf(t.Out, format, args...)
}
