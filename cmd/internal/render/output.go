package render

import (
	"crypto/rand"
	"io"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/internal/printable"
)

// own precedes each control character that this program means to send to the terminal. No record can contain it, because it is random.
var own = "\x00" + rand.Text()

// Control returns a control sequence of the terminal, such as "2J", in the form that an Output lets pass.
func Control(code string) string { return own + "\x1b[" + code }

// Printable returns text as a single line that cannot control a terminal.
func Printable(text string) string { return escape(text, "") }

// escape is like printable.Escape, but keeps the control characters that follow `own`.
func escape(text, keep string) string {
	parts := strings.Split(text, own)
	for i, part := range parts {
		kept := min(i, 1, len(part))
		parts[i] = part[:kept] + printable.Escape(part[kept:], keep)
	}
	return strings.Join(parts, own)
}

// Output is the standard output or error of a command. It escapes everything that could control a terminal, also if it writes to a pipe,
// which may end at one. It is safe for concurrent use.
type Output struct {
	w io.Writer
	// keep lists the control characters that pass.
	keep string

	mu sync.Mutex
	// partial is the start of a character whose end has not been written yet.
	partial string
}

// NewOutput returns an Output that writes to w.
func NewOutput(w io.Writer) *Output { return &Output{w: w, keep: printable.Layout} }

// ForLog returns a writer for the log of a user's program, which may redraw its current line.
func ForLog(w io.Writer) io.Writer { return &Output{w: underlying(w), keep: printable.Layout + "\r"} }

// ForData returns a writer for records, or for what a user's program prints. A file or a pipe gets the bytes as they are.
func ForData(w io.Writer) io.Writer {
	if IsTerminal(w) {
		return ForLog(w)
	}
	return underlying(w)
}

func underlying(w io.Writer) io.Writer {
	if o, ok := w.(*Output); ok {
		return o.w
	}
	return w
}

// Write implements io.Writer.
func (o *Output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	text := o.partial + string(p)
	end := len(text)
	for at := max(0, end-utf8.UTFMax+1); at < end; at++ {
		if !utf8.FullRuneInString(text[at:]) {
			end = at
		}
	}
	o.partial = text[end:]
	if _, err := io.WriteString(o.w, strings.ReplaceAll(escape(text[:end], o.keep), own, "")); err != nil {
		return 0, err
	}
	return len(p), nil
}
