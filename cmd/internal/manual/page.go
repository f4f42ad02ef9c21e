package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/version"
)

// page is a man page under construction.
type page struct {
	name    string
	section int
	summary string
	body    strings.Builder
}

// roff returns the page in the roff format that man reads.
func (p *page) roff(date time.Time) []byte {
	// Hyphenation is off, because most long words are keys and flags.
	return fmt.Appendf(nil, ".TH %s %d %s \"Holdfast %s\" \"Holdfast Manual\"\n.nh\n.ad l\n.SH NAME\n%s \\- %s\n%s",
		strings.ToUpper(p.name), p.section, date.Format(time.DateOnly), version.Version, p.name, escape(p.summary), p.body.String())
}

var escapes = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "~", `\(ti`, "^", `\(ha`)

// escape escapes a line of text for roff. Otherwise roff could take part of the line for a request, or turn it into typographic
// characters that a shell would not understand.
func escape(line string) string {
	if line = escapes.Replace(line); strings.HasPrefix(line, ".") {
		return `\&` + line
	}
	return line
}

func (p *page) heading(title string) {
	fmt.Fprintf(&p.body, ".SH %s\n", escape(strings.ToUpper(title)))
}

// `text` adds a command's help text. Lines that begin with a space form a table, and are left unchanged.
func (p *page) text(help string) {
	for block := range strings.SplitSeq(strings.Trim(help, "\n"), "\n\n") {
		if written := p.body.String(); !strings.HasPrefix(written[strings.LastIndex(strings.TrimSuffix(written, "\n"), "\n")+1:], ".SH") {
			p.body.WriteString(".PP\n")
		}
		table := false
		for line := range strings.SplitSeq(strings.Trim(block, "\n"), "\n") {
			if indented := strings.HasPrefix(line, " "); indented && !table {
				p.body.WriteString(".nf\n")
				table = true
			} else if !indented && table {
				p.body.WriteString(".fi\n")
				table = false
			}
			p.body.WriteString(escape(strings.TrimRight(line, " ")) + "\n")
		}
		if table {
			p.body.WriteString(".fi\n")
		}
	}
}

// `item` adds a list entry that consists of a term, the term's argument, and its meaning.
func (p *page) item(term, argument, meaning string) {
	fmt.Fprintf(&p.body, ".TP\n\\fB%s\\fR", escape(term))
	if argument != "" {
		fmt.Fprintf(&p.body, " \\fI%s\\fR", escape(argument))
	}
	fmt.Fprintf(&p.body, "\n%s\n", escape(strings.Join(strings.Fields(meaning), " ")))
}

// seeAlso ends the page with references to other pages, written like holdfast(1).
func (p *page) seeAlso(others ...string) {
	p.heading("See also")
	p.text(strings.Join(others, ", "))
}
