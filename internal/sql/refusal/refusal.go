// Package refusal describes why a SQL script is not accepted, and where.
package refusal

import (
	"fmt"
	"strings"
	"unicode"
)

// Error is the reason for which a script is refused.
type Error struct {
	// Offset counts bytes into the script. It is -1 if the position is unknown.
	Offset int
	// Code is a SQLSTATE. Hint may be empty.
	Code, Message, Hint string
	// Others has the messages of further refusals of the same view.
	Others []string
}

// CodeUnsupported is the SQLSTATE of a construct that Holdfast does not offer.
const CodeUnsupported = "0A000"

// At returns a refusal at an offset of the script.
func At(offset int32, code, format string, args ...any) *Error {
	return &Error{Offset: int(offset), Code: code, Message: fmt.Sprintf(format, args...)}
}

// Unsupported returns the refusal "<construct> is not supported". The hint gives another way to write the construct.
func Unsupported(offset int32, construct, hint string) *Error {
	return &Error{Offset: int(offset), Code: CodeUnsupported, Message: construct + " is not supported", Hint: hint}
}

// WithHint returns a copy of the refusal with a hint.
func (e *Error) WithHint(format string, args ...any) *Error {
	hinted := *e
	hinted.Hint = fmt.Sprintf(format, args...)
	return &hinted
}

// Messages returns the message, followed by the others.
func (e *Error) Messages() []string { return append([]string{e.Message}, e.Others...) }

func (e *Error) Error() string {
	if e.Hint == "" {
		return e.Message
	}
	return e.Message + "; " + e.Hint
}

// excerptReach is the number of characters that an excerpt shows on each side of the position.
const excerptReach = 60

// Render returns the message with its line and column, an excerpt of the script with a caret, the hint, and the other messages.
func (e *Error) Render(script string) string {
	text := e.Message
	if e.Offset >= 0 && e.Offset <= len(script) {
		head := script[:e.Offset]
		before := []rune(head[strings.LastIndexByte(head, '\n')+1:])
		after, _, _ := strings.Cut(script[e.Offset:], "\n")
		text = fmt.Sprintf("line %d, column %d: %s\n%s", strings.Count(head, "\n")+1, len(before)+1, text, excerpt(before, []rune(after)))
	}
	if e.Hint != "" {
		text += "\nhint: " + e.Hint
	}
	for _, other := range e.Others {
		text += "\nalso: " + other
	}
	return text
}

func excerpt(before, after []rune) string {
	if len(before) > excerptReach {
		before = append([]rune("..."), before[len(before)-excerptReach:]...)
	}
	if len(after) > excerptReach {
		after = append(after[:excerptReach], []rune("...")...)
	}
	line := strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, string(before)+string(after))
	return "  " + strings.TrimRight(line, " ") + "\n  " + strings.Repeat(" ", len(before)) + "^"
}
