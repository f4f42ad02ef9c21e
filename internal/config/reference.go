package config

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"text/template"
)

//go:embed reference.md.tmpl
var referenceText string

// `group` holds the keys that are listed under one heading.
type group struct {
	Title string
	Keys  []*Key
}

// Reference returns the text of docs/reference/configuration.md.
func Reference() string {
	data := struct {
		Node, Job []group
		Own       []*Key
		Script    []*Key
		Reserved  any
		Advices   []advice
		Refused   map[string]refusal
	}{
		Script: ScriptKeys, Reserved: reserved, Advices: advices(), Refused: flinkKeys().Refused,
	}
	for _, k := range Keys() {
		groups := &data.Job
		if k.Scope == ScopeNode {
			groups = &data.Node
		}
		if n := len(*groups); n == 0 || (*groups)[n-1].Title != k.Group {
			*groups = append(*groups, group{Title: k.Group})
		}
		last := &(*groups)[len(*groups)-1]
		last.Keys = append(last.Keys, k)
		if k.Own {
			data.Own = append(data.Own, k)
		}
	}
	var b strings.Builder
	t := template.Must(template.New("reference").Parse(referenceText))
	if err := t.Execute(&b, data); err != nil {
		panic("config: the template of the reference page: " + err.Error())
	}
	return strings.TrimRight(b.String(), "\n") + "\n"
}

// advice is the recommendation for a group of Flink's keys.
type advice struct {
	Keys []string
	Do   string
}

// `advices` groups the Flink keys that have no effect, so that keys with the same advice are listed together. Keys without a
// substitute come first.
func advices() []advice {
	var out []advice
	table := flinkKeys().Ignored
	for _, do := range slices.Compact(slices.Sorted(maps.Values(table))) {
		a := advice{Do: do}
		for _, key := range slices.Sorted(maps.Keys(table)) {
			if table[key] == do {
				a.Keys = append(a.Keys, key)
			}
		}
		out = append(out, a)
	}
	return out
}

// clientKey describes a key for clients in other languages. It holds the tags of the key's struct field.
type clientKey struct {
	Scope   Scope      `json:"scope"`
	Type    string     `json:"type"`
	Old     []string   `json:"old,omitempty"`
	Values  [][]string `json:"values,omitempty"` // each word with its aliases
	Open    string     `json:"open,omitempty"`
	Instead string     `json:"instead,omitempty"`
	Syntax  string     `json:"syntax,omitempty"`
	Min     string     `json:"min,omitempty"`
	Max     string     `json:"max,omitempty"`
	Zero    bool       `json:"zero,omitempty"`
	// ZeroWord is how 0 is written.
	ZeroWord string `json:"zero_word,omitempty"`
	Nearest  bool   `json:"nearest,omitempty"`
	Secret   bool   `json:"secret,omitempty"`
}

// ClientKeys returns, as JSON, the table with which a client in another language validates a configuration as this package does.
// The table is checked in as clients/python/holdfast/keys.json.
func ClientKeys() []byte {
	data := struct {
		About     string               `json:"about"`
		Keys      map[string]clientKey `json:"keys"`
		Variables []string             `json:"variables"`
		Foreign   string               `json:"foreign"`
		Flink     flinkTable           `json:"flink"`
	}{
		About: "Generated from internal/config by `make docs`. Do not edit.",
		Keys:  map[string]clientKey{}, Foreign: foreignRE.String(), Flink: flinkKeys(),
	}
	for _, k := range Keys() {
		c := clientKey{
			Scope: k.Scope, Type: k.Type, Old: k.Old, Open: k.Open, Instead: k.Instead, Syntax: k.syntax, Min: k.Min, Max: k.Max,
			Zero: k.zero, ZeroWord: k.zeroWord, Nearest: k.nearest, Secret: k.Secret,
		}
		for _, w := range k.Values {
			c.Values = append(c.Values, append([]string{w.Name}, w.Aliases...))
		}
		data.Keys[k.Name] = c
	}
	for _, r := range reserved {
		data.Variables = append(data.Variables, r.Name)
	}
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	if err := e.Encode(data); err != nil {
		panic("config: the keys for clients: " + err.Error())
	}
	return b.Bytes()
}

// DefaultCell returns the default as the reference page shows it.
func (k *Key) DefaultCell() string {
	if k.Derived != "" {
		return k.Derived
	}
	return "`" + k.Default + "`"
}

// ValuesText lists the allowed words, with their aliases.
func (k *Key) ValuesText() string {
	var parts []string
	for _, w := range k.Values {
		part := "`" + w.Name + "`"
		if w.Aliases != nil {
			part += " (or `" + strings.Join(w.Aliases, "`, `") + "`)"
		}
		parts = append(parts, part)
	}
	if parts == nil {
		return ""
	}
	text := " One of " + strings.Join(parts, ", ")
	if k.Open != "" {
		text += ", or " + k.Open
	}
	return text + "."
}

// BoundsText describes those bounds of the key that a user could realistically hit.
func (k *Key) BoundsText() string {
	var parts []string
	if k.Min != "" && k.Min != "1 ms" && k.Min != "1 bytes" && k.Min != "1" {
		parts = append(parts, "at least "+k.Min)
	}
	if k.Max != "" && k.Max != k.Min {
		parts = append(parts, "at most "+k.Max)
	}
	if parts == nil {
		return ""
	}
	text := " " + strings.Join(parts, ", ") + "."
	return " " + strings.ToUpper(text[1:2]) + text[2:]
}
