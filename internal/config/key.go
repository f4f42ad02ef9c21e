package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/internal/flinkunits"
)

// Scope says who reads a key.
type Scope string

// The scopes of keys.
const (
	ScopeNode Scope = "node"
	ScopeJob  Scope = "job"
)

// Key describes one configuration key, as defined by the tags of the key's struct field.
type Key struct {
	// Name is the key, and Old lists its former names.
	Name string
	Old  []string
	// Scope says whether a node or a program reads the key.
	Scope Scope
	// Type is text, bool, number, decimal, duration or size.
	Type string
	// Default is the value of an unset key, in the key's own syntax. If the default is computed, Derived describes it in words.
	Default, Derived string
	// Values lists the allowed words. If Values is nil, any text is allowed.
	Values []Word
	// Min and Max are bounds in the key's own syntax, or empty.
	Min, Max string
	// Since is the version that introduced the key, or empty for the first release. About describes the key, and the first sentence
	// of About serves as a summary.
	Since, About string
	// Group is the title of the keys that the reference page lists together.
	Group string
	// Own is set if each node has its own value.
	Own bool
	// Secret values are never shown.
	Secret bool

	// Open describes the names that are allowed in addition to Values. It is empty if only Values are allowed.
	Open string

	// Instead is the advice for a value that is not among Values, or empty.
	Instead string

	why    string
	syntax string
	zero   bool
	// zeroWord is the word for the value 0 of a number. If zeroWord is empty, 0 is written as a digit.
	zeroWord string
	nearest  bool
	index    []int
}

// Word is one allowed value of a key, together with the value's other spellings.
type Word struct {
	Name    string
	Aliases []string
}

// Keys lists every key in the order of the reference page. The caller must not change the list.
func Keys() []*Key { return allKeys() }

var allKeys = sync.OnceValue(func() []*Key {
	keys := keysOf(reflect.TypeFor[Config](), nil)
	for i, k := range keys {
		if k.Group == "" && i > 0 {
			k.Group = keys[i-1].Group
		}
	}
	return keys
})

// bySpelling maps each current or former name to its key.
var bySpelling = sync.OnceValue(func() map[string]*Key {
	m := map[string]*Key{}
	for _, k := range Keys() {
		for _, s := range k.Spellings() {
			m[s] = k
		}
	}
	return m
})

// byVariable maps the name of an environment variable to the key spelling that it stands for.
var byVariable = sync.OnceValue(func() map[string]string {
	m := map[string]string{}
	for spelling := range bySpelling() {
		m[Variable(spelling)] = spelling
	}
	return m
})

// Spellings returns the name and the old names.
func (k *Key) Spellings() []string { return append([]string{k.Name}, k.Old...) }

// Summary returns the first sentence of About, without its full stop.
func (k *Key) Summary() string {
	first, _, _ := strings.Cut(k.About, ". ")
	return strings.TrimSuffix(first, ".")
}

// IsDirectory reports whether the value is the URL of a directory of checkpoints or savepoints.
func (k *Key) IsDirectory() bool { return k.syntax == "directory" }

// MayBeBare reports whether the key's flag may be given without a value, which means true.
func (k *Key) MayBeBare() bool { return k.Type == "bool" || k.syntax == "join" }

// Flag returns the name of the key's flag without dashes, or "". Only keys of holdfastd have flags, and secrets have none, because other users
// can see the command line.
func (k *Key) Flag() string {
	if k.Scope != ScopeNode || k.Secret {
		return ""
	}
	return strings.ReplaceAll(k.Name, ".", "-")
}

// Variable returns the name of a key's environment variable, such as HOLDFAST_STATE_BACKEND_TYPE for state.backend.type.
func Variable(key string) string {
	return variablePrefix + strings.ToUpper(strings.NewReplacer(".", "_", "-", "_").Replace(key))
}

// keysOf collects the fields of t that have a `key` tag, in declaration order.
func keysOf(t reflect.Type, index []int) []*Key {
	var out []*Key
	for i := range t.NumField() {
		f := t.Field(i)
		at := append(slices.Clone(index), i)
		if f.Tag.Get("key") != "" {
			out = append(out, keyOf(f, at))
		} else if f.Type.Kind() == reflect.Struct {
			out = append(out, keysOf(f.Type, at)...)
		}
	}
	return out
}

func keyOf(f reflect.StructField, index []int) *Key {
	tag := f.Tag.Get
	k := &Key{
		Name: tag("key"), Old: list(tag("old")), Scope: ScopeJob, Type: typeName(f.Type), Default: tag("default"),
		Derived: tag("derived"), Min: tag("min"), Max: tag("max"), Since: tag("since"), About: tag("about"),
		Secret: tag("secret") == "true", Group: tag("group"), Own: tag("own") == "true", why: tag("why"), Open: tag("open"), Instead: tag("instead"), syntax: tag("syntax"), zero: tag("zero") == "true", zeroWord: tag("zeroword"), nearest: tag("nearest") == "true", index: index,
	}
	// Config's first field is Node.
	if index[0] == 0 {
		k.Scope = ScopeNode
	}
	for _, w := range list(tag("values")) {
		name, aliases, _ := strings.Cut(w, "=")
		word := Word{Name: name}
		if aliases != "" {
			word.Aliases = strings.Split(aliases, "|")
		}
		k.Values = append(k.Values, word)
	}
	return k
}

func list(s string) []string {
	if s == "" {
		return nil
	}
	return strings.Split(s, ",")
}

func typeName(t reflect.Type) string {
	switch t {
	case reflect.TypeFor[time.Duration]():
		return "duration"
	case reflect.TypeFor[flinkunits.Size]():
		return "size"
	}
	switch t.Kind() {
	case reflect.String:
		return "text"
	case reflect.Bool:
		return "bool"
	case reflect.Uint32, reflect.Uint64:
		return "number"
	case reflect.Float64:
		return "decimal"
	}
	panic(fmt.Sprintf("config: no syntax for %s", t))
}
