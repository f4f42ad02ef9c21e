// Package flags creates command-line flags for the keys of a node.
package flags

import (
	"strings"
	"unicode"

	"github.com/spf13/pflag"

	"github.com/holdfast-io/holdfast/internal/config"
)

// Set holds the flags of one command line.
type Set struct {
	// Groups lists the flags under group titles, in the order that the help and the reference page use.
	Groups []Group
	values []*value
}

// Group holds the flags under one title.
type Group struct {
	Title string
	Flags *pflag.FlagSet
}

// Register adds a flag for every key of a node.
func Register(fs *pflag.FlagSet) *Set {
	s := &Set{}
	for _, k := range config.Keys() {
		if k.Flag() == "" {
			continue
		}
		v := &value{key: k, text: k.Default}
		s.values = append(s.values, v)
		f := s.group(k.Group).VarPF(v, k.Flag(), "", usage(k))
		if k.MayBeBare() {
			f.NoOptDefVal = "true"
		}
		fs.AddFlag(f)
	}
	return s
}

// `group` returns the flag set with the given title. That is either the most recent group or a new one.
func (s *Set) group(title string) *pflag.FlagSet {
	if n := len(s.Groups); n > 0 && s.Groups[n-1].Title == title {
		return s.Groups[n-1].Flags
	}
	flags := pflag.NewFlagSet(title, pflag.ContinueOnError)
	flags.SortFlags = false
	s.Groups = append(s.Groups, Group{title, flags})
	return flags
}

// Values returns the flags that were given.
func (s *Set) Values() []config.FlagValue {
	var out []config.FlagValue
	for _, v := range s.values {
		if v.given {
			out = append(out, config.FlagValue{Key: v.key.Name, Text: v.text})
		}
	}
	return out
}

// `usage` returns a flag's help text: one clause in the style of other commands, followed by the default.
func usage(k *config.Key) string {
	text := k.Summary()
	if !unicode.IsUpper(rune(text[1])) { // an acronym keeps its capitals
		text = strings.ToLower(text[:1]) + text[1:]
	}
	if k.Values != nil {
		var words []string
		for _, w := range k.Values {
			words = append(words, w.Name)
		}
		text += ": " + strings.Join(words, ", ")
	}
	if k.Derived != "" {
		text += " (default: " + k.Derived + ")"
	}
	return text
}

// value implements pflag.Value. It only stores the text, so that config.Load can report all problems of a configuration at once.
type value struct {
	key   *config.Key
	text  string
	given bool
}

func (v *value) String() string { return v.text }

func (v *value) Set(text string) error {
	v.text, v.given = text, true
	return nil
}

func (v *value) Type() string {
	// pflag leaves out the type of a flag that needs no value.
	if v.key.Type == "text" {
		return "string"
	}
	return v.key.Type
}
