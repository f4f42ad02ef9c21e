package config

import (
	"fmt"
	"strings"
)

// SourceKind says what kind of place a value came from.
type SourceKind string

// The kinds of sources, in order of rising precedence. A program's own calls override all of these sources.
const (
	SourceDefault     SourceKind = "default"
	SourceFile        SourceKind = "file"
	SourceEnvironment SourceKind = "environment"
	SourceFlag        SourceKind = "flag"
	SourceProgram     SourceKind = "program"
)

// Source is the place that a value came from.
type Source struct {
	Kind SourceKind
	// Name is the name of the file, the variable or the flag (with its dashes).
	Name string
	// Line is the line number in the file, starting at 1.
	Line int
}

// String formats the source as hf.yaml:3, environment HOLDFAST_NAME, flag --name, or default.
func (s Source) String() string {
	switch s.Kind {
	case SourceFile:
		return fmt.Sprintf("%s:%d", s.Name, s.Line)
	case SourceEnvironment, SourceFlag:
		return string(s.Kind) + " " + s.Name
	case SourceProgram:
		return s.Name
	}
	return string(SourceDefault)
}

// Problem is one thing that is wrong, in one sentence.
type Problem struct {
	Source Source
	// Key is the key as it was written, or empty if the problem is not about a key.
	Key     string
	Message string
}

// Error implements error. The text gives the source, the key and the message.
func (p Problem) Error() string {
	var parts []string
	switch p.Source.Kind {
	case SourceFile:
		at := p.Source.Name
		if p.Source.Line > 0 {
			at = p.Source.String()
		}
		parts = append(parts, at)
		if p.Key != "" {
			parts = append(parts, p.Key)
		}
	case SourceEnvironment, SourceFlag, SourceProgram:
		parts = append(parts, p.Source.Name)
	default:
		parts = append(parts, p.Key)
	}
	return strings.Join(append(parts, p.Message), ": ")
}

// Problems lists all problems that were found: first the problems in files, then in variables, then in flags.
type Problems []Problem

// Error implements error. Several problems are put on separate lines.
func (ps Problems) Error() string {
	if len(ps) == 1 {
		return ps[0].Error()
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%d problems in the configuration", len(ps))
	for _, p := range ps {
		b.WriteString("\n  " + p.Error())
	}
	return b.String()
}
