package probe

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// maxLines limits the lines that wait for a heartbeat. Beyond this limit, the oldest lines are dropped.
const maxLines = 100

// Log holds the log lines that a process has yet to send. It is safe for concurrent use. A nil Log keeps nothing.
type Log struct {
	// OfProgram is set if the lines of the user's code are kept too. Set it before the first use.
	OfProgram bool

	mu    sync.Mutex
	lines []*holdfastv1.LogLine
}

// Add stores a log line. timeMs is when the line was written, in ms since 1970.
func (l *Log) Add(timeMs int64, level, text string) {
	if l == nil {
		return
	}
	line := &holdfastv1.LogLine{TimeMs: timeMs, Level: Cut(level, len("ERROR+10")), Text: Cut(text, MaxLineBytes)}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines[max(len(l.lines)+1-maxLines, 0):], line)
}

// AddOfProgram is like Add, for a line of the user's code.
func (l *Log) AddOfProgram(timeMs int64, level, text string) {
	if l != nil && l.OfProgram {
		l.Add(timeMs, level, text)
	}
}

// Take removes and returns the lines so far.
func (l *Log) Take() (lines []*holdfastv1.LogLine) {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	lines, l.lines = l.lines, nil
	return lines
}

// Tee returns a logger that writes to the logger `to`. The new logger also stores a copy of each line at level INFO or above that
// `to` accepts.
func (l *Log) Tee(to *slog.Logger) *slog.Logger { return slog.New(tee{Handler: to.Handler(), log: l}) }

// ForProgram returns the logger for the user's code. Its lines may have secrets that only the program's own handler removes, so it keeps no
// copy unless the user has asked for that.
func ForProgram(log *slog.Logger) *slog.Logger {
	if t, ok := log.Handler().(tee); ok && !t.log.OfProgram {
		return slog.New(t.Handler)
	}
	return log
}

type tee struct {
	slog.Handler
	log *Log
	// `attrs` holds the attributes that are already formatted. `group` is the prefix for further keys.
	attrs, group string
}

// Handle implements slog.Handler.
func (t tee) Handle(ctx context.Context, r slog.Record) error {
	if r.Level >= slog.LevelInfo {
		var b strings.Builder
		for a := range r.Attrs {
			b.WriteString(t.format(a))
		}
		t.log.Add(time.Now().UnixMilli(), r.Level.String(), r.Message+t.attrs+b.String())
	}
	return t.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (t tee) WithAttrs(attrs []slog.Attr) slog.Handler {
	for _, a := range attrs {
		t.attrs += t.format(a)
	}
	t.Handler = t.Handler.WithAttrs(attrs)
	return t
}

// WithGroup implements slog.Handler.
func (t tee) WithGroup(name string) slog.Handler {
	t.Handler, t.group = t.Handler.WithGroup(name), t.group+name+"."
	return t
}

// `format` resolves values at every depth, so that a slog.LogValuer hides its secret here too.
func (t tee) format(a slog.Attr) (text string) {
	v := a.Value.Resolve()
	if v.Kind() != slog.KindGroup {
		return fmt.Sprintf(" %s%s=%v", t.group, a.Key, v)
	}
	t.group += a.Key + "."
	for _, member := range v.Group() {
		text += t.format(member)
	}
	return text
}
