package flags

import (
	"strings"

	"github.com/spf13/pflag"
)

// helpWidth is the terminal width that the help must fit. helpColumn is the column at which the description of a flag begins.
const (
	helpWidth  = 80
	helpColumn = 32
)

// Help lists flags with their texts and defaults.
func Help(fs *pflag.FlagSet) string {
	var b strings.Builder
	fs.VisitAll(func(f *pflag.Flag) {
		name := "      --" + f.Name
		if f.Shorthand != "" {
			name = "  -" + f.Shorthand + ", --" + f.Name
		}
		kind, text := pflag.UnquoteUsage(f)
		if kind != "" {
			name += " " + kind
		}
		if f.DefValue != "" && f.DefValue != "false" {
			text += " (default " + f.DefValue + ")"
		}
		b.WriteString(name)
		column := len(name)
		if column > helpColumn-2 {
			column = helpWidth // the text begins on the next line
		}
		for word := range strings.FieldsSeq(text) {
			if column+1+len(word) > helpWidth {
				b.WriteString("\n")
				column = 0
			}
			gap := max(1, helpColumn-column)
			b.WriteString(strings.Repeat(" ", gap) + word)
			column += gap + len(word)
		}
		b.WriteString("\n")
	})
	return b.String()
}
