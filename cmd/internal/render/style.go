package render

import (
	"io"
	"os"
)

// Style colours words. The zero value adds no colour.
type Style struct{ on bool }

// StyleFor returns the style for w. The style uses colour only if w is a terminal, the terminal is not dumb, and NO_COLOR
// (https://no-color.org) is not set.
func StyleFor(w io.Writer) Style {
	_, no := os.LookupEnv("NO_COLOR")
	return Style{on: IsTerminal(w) && !no && os.Getenv("TERM") != "dumb"}
}

func (s Style) wrap(code, text string) string {
	if !s.on || text == "" {
		return text
	}
	return Control(code+"m") + text + Control("0m")
}

// Bold highlights the subject of a line.
func (s Style) Bold(text string) string { return s.wrap("1", text) }

// Dim fades text of little importance.
func (s Style) Dim(text string) string { return s.wrap("2", text) }

// Red marks something that was killed or has failed.
func (s Style) Red(text string) string { return s.wrap("31", text) }

// Green marks something that works.
func (s Style) Green(text string) string { return s.wrap("32", text) }

// Yellow marks something that needs attention.
func (s Style) Yellow(text string) string { return s.wrap("33", text) }

// `words` maps the status words in tables and sentences to their colours.
var words = map[string]func(Style, string) string{
	"RUNNING": Style.Green, "FINISHED": Style.Green, "COMPLETED": Style.Green, "leader": Style.Green, "follower": Style.Green,
	"CREATED": Style.Yellow, "RESTARTING": Style.Yellow, "SUSPENDED": Style.Yellow, "PENDING": Style.Yellow, "WAITING": Style.Yellow,
	"LOST": Style.Yellow, "stopped": Style.Yellow,
	"FAILED": Style.Red, "ABORTED": Style.Red, "CANCELED": Style.Red, "USER": Style.Red, "EXTERNAL": Style.Red, "INTERNAL": Style.Red,
	"unreachable": Style.Red, "no leader": Style.Red,
}

// Word colours a known status word, and returns any other text unchanged.
func (s Style) Word(text string) string {
	if paint := words[text]; paint != nil {
		return paint(s, text)
	}
	return text
}
