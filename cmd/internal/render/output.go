package render

import (
	"crypto/rand"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"unicode/utf16"
	"unicode/utf8"
)

// own precedes each control character that this program means to send to the terminal. No record can contain it, because it is random.
var own = "\x00" + rand.Text()

// Control returns a control sequence of the terminal, such as "2J", in the form that an Output lets pass.
func Control(code string) string { return own + "\x1b[" + code }

// Printable returns text as a single line that cannot control a terminal.
func Printable(text string) string { return escape(text, "") }

// escape replaces each character that a terminal would not simply show, except those in `keep` and those of Control. JSON keeps its
// meaning, because its encoders have already escaped the characters below U+0020.
func escape(text, keep string) string {
	var b strings.Builder
	done := 0
	for at := 0; at < len(text); {
		r, size := utf8.DecodeRuneInString(text[at:])
		invalid := r == utf8.RuneError && size == 1
		switch {
		case r == 0 && strings.HasPrefix(text[at:], own):
			size = len(own) + 1
		case !invalid && (strconv.IsGraphic(r) || strings.ContainsRune(keep, r)):
		default:
			b.WriteString(text[done:at])
			done = at + size
			if invalid || r < ' ' {
				b.WriteString(strings.Trim(strconv.Quote(text[at:done]), `"`))
				break
			}
			for _, unit := range utf16.AppendRune(nil, r) {
				fmt.Fprintf(&b, `\u%04x`, unit)
			}
		}
		at += size
	}
	if done == 0 {
		return text
	}
	return b.String() + text[done:]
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
func NewOutput(w io.Writer) *Output { return &Output{w: w, keep: "\n\t"} }

// ForLog returns a writer for the log of a user's program, which may redraw its current line.
func ForLog(w io.Writer) io.Writer { return &Output{w: underlying(w), keep: "\n\t\r"} }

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
