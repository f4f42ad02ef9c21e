// Package printable makes text from records, users and servers safe to show in a terminal.
package printable

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Layout lists the control characters of ordinary text with several lines.
const Layout = "\n\t"

// Escape replaces each character that a terminal would not simply show, except those in `keep`. JSON keeps its meaning, because its
// encoders have already escaped the characters below U+0020.
func Escape(text, keep string) string {
	var b strings.Builder
	done := 0
	for at, r := range text {
		invalid := r == utf8.RuneError && !strings.HasPrefix(text[at:], "\uFFFD")
		if !invalid && (strconv.IsGraphic(r) || strings.ContainsRune(keep, r)) {
			continue
		}
		b.WriteString(text[done:at])
		if invalid || r < ' ' {
			done = at + 1
			b.WriteString(strings.Trim(strconv.Quote(text[at:done]), `"`))
			continue
		}
		done = at + utf8.RuneLen(r)
		for _, unit := range utf16.AppendRune(nil, r) {
			fmt.Fprintf(&b, `\u%04x`, unit)
		}
	}
	if done == 0 {
		return text
	}
	return b.String() + text[done:]
}
