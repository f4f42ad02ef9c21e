package drill

import (
	"fmt"
	"io"
	"strings"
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

// Event is a line of `demo -o json` and `drill -o json`.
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
		_ = render.JSONLine(t.Out, Event{since.Milliseconds(), event, text}) // a closed stdout must not leave a fault in place
		return
	}
	fmt.Fprintf(t.Out, "%s  %s\n", t.Style.Dim(fmt.Sprintf("%6.2f s", since.Seconds())), styled)
}

// Say prints a step.
func (t *Timeline) Say(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	t.print("step", text, text)
}

// Kill prints which process was killed.
func (t *Timeline) Kill(format string, args ...any) { t.Signal("SIGKILL", format, args...) }

// Signal prints which process was sent SIGKILL or SIGSTOP. The event is "kill" or "stop".
func (t *Timeline) Signal(signal, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	t.print(strings.ToLower(strings.TrimPrefix(signal, "SIG")), signal+" "+text, t.Style.Red(signal)+" "+t.Style.Bold(text))
}

// Then prints an event that followed a signal.
func (t *Timeline) Then(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	t.print("then", text, "        "+text)
}

// Good prints a check that passed.
func (t *Timeline) Good(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	t.print("good", text, t.Style.Green(text))
}

// Bad prints a check that failed.
func (t *Timeline) Bad(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	columns, _ := render.Size(t.Out)
	t.print("bad", text, t.Style.Red(render.Wrap(text, columns, len("  0.00 s  "))))
}

// Text prints lines without a timestamp. It prints nothing if the output is JSON.
func (t *Timeline) Text(format string, args ...any) {
	if t.JSON {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	fmt.Fprintf(t.Out, format, args...)
}
