package config

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// Reader names the kind of process that a configuration is read for.
type Reader int

const (
	// ForNode reads the configuration for holdfastd, and checks everything.
	ForNode Reader = iota
	// ForProgram reads the configuration for an operator process. Only job keys are taken from the environment. An unknown variable is only a
	// warning, because the process may belong to somebody who knows nothing about the cluster.
	ForProgram
	// ForCheck checks a file without the other sources. The file may omit the settings that differ from node to node, because flags
	// can supply them.
	ForCheck
)

// FlagValue is a flag that was given.
type FlagValue struct {
	Key  string
	Text string
}

// Sources are the places that a configuration comes from.
type Sources struct {
	Reader Reader
	// File is the name of the configuration file, or empty.
	File string
	// FileText, if not nil, is used as the content of File, and the file is not read. A program in the simple mode supplies its
	// configuration this way.
	FileText []byte
	// Environ is an environment in the format of os.Environ.
	Environ []string
	Flags   []FlagValue
	// Program holds the job keys that a program in the simple mode has set. They override all other sources.
	Program map[string]string
}

// Setting is the effective value of a key.
type Setting struct {
	Key *Key
	// Value is in the key's syntax. It is empty for a key that is derived and
	// not set.
	Value  string
	Source Source
}

// Shown returns the value for display. Derived values are described in words, and secrets are hidden.
func (s Setting) Shown() string {
	switch {
	case s.Source.Kind == SourceDefault && s.Key.Derived != "":
		return "(" + s.Key.Derived + ")"
	case s.Key.Secret && s.Value != "":
		return "***"
	}
	return s.Value
}

// Result is a configuration and the source of each value. If there are Problems, Config holds the values that could be read.
type Result struct {
	Config   Config
	Problems Problems
	// Notes are messages for the user that are not errors.
	Notes []string

	settings map[string]Setting
	// `unread` holds the keys whose values could not be parsed.
	unread map[string]bool
}

// Default returns the configuration that applies when no source sets a key.
func Default() Config {
	return Load(Sources{Reader: ForProgram}).Config
}

// Load reads the sources in order of increasing precedence: defaults, file, environment, flags.
func Load(from Sources) *Result {
	r := &Result{settings: map[string]Setting{}, unread: map[string]bool{}}
	for _, k := range Keys() {
		r.settings[k.Name] = Setting{Key: k, Value: k.Default, Source: Source{Kind: SourceDefault}}
		if k.Default != "" {
			v, _ := k.read(k.Default) // a test reads every default
			r.field(k).Set(v)
		}
	}
	r.file(from.File, from.FileText)
	r.environ(from)
	r.flags(from.Flags)
	r.program(from.Program)
	r.Config.Node.S3.HostStyle = r.IsSet("s3.path.style.access") && !r.Config.Node.S3.PathStyle
	r.check(from.Reader)
	r.noteIdle()
	return r
}

// Err returns the Problems, or nil if there are none.
func (r *Result) Err() error {
	if len(r.Problems) == 0 {
		return nil
	}
	return r.Problems
}

// Settings returns the effective values of the keys, in the order of Keys.
func (r *Result) Settings() []Setting {
	var out []Setting
	for _, k := range Keys() {
		out = append(out, r.settings[k.Name])
	}
	return out
}

// IsSet reports whether any source sets the key.
func (r *Result) IsSet(key string) bool { return r.settings[key].Source.Kind != SourceDefault }

func (r *Result) file(name string, text []byte) {
	if name == "" {
		return
	}
	var f *file
	if text != nil {
		f = parseFile(name, text)
	} else {
		f = readFile(name)
	}
	r.Problems = append(r.Problems, f.problems...)
	if f.empty {
		r.Notes = append(r.Notes, name+": the file is empty, so the defaults apply")
	}
	r.Notes = append(r.Notes, noteIgnored(name, f.ignored)...)
	r.layer(f.entries, (*Key).parse)
}

func (r *Result) environ(from Sources) {
	entries, ignored, strangers := readEnviron(from.Environ)
	r.Notes = append(r.Notes, noteIgnored("environment", ignored)...)
	if from.Reader == ForProgram {
		entries = jobsOnly(entries)
		for _, p := range strangers {
			r.Notes = append(r.Notes, p.Error())
		}
	} else {
		r.Problems = append(r.Problems, strangers...)
	}
	r.layer(entries, (*Key).parse)
}

func jobsOnly(entries []entry) []entry {
	var out []entry
	for _, e := range entries {
		if e.key.Scope == ScopeJob {
			out = append(out, e)
		}
	}
	return out
}

func (r *Result) flags(flags []FlagValue) {
	var entries []entry
	for _, f := range flags {
		k := bySpelling()[f.Key]
		entries = append(entries, entry{key: k, spelled: f.Key, text: f.Text, source: Source{Kind: SourceFlag, Name: "--" + k.Flag()}})
	}
	r.layer(entries, (*Key).parseFlag)
}

func (r *Result) program(settings map[string]string) {
	var entries []entry
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		source := Source{Kind: SourceProgram, Name: "the setting " + cut(name)}
		k := bySpelling()[name]
		if k != nil && k.Scope == ScopeJob {
			entries = append(entries, entry{key: k, spelled: name, text: settings[name], source: source})
			continue
		}
		advice, problem, ofFlink := flinkKey(name, settings[name])
		switch {
		case k != nil:
			problem = "this key configures nodes, not jobs"
		case !ofFlink && len(r.Problems) < manyProblems:
			problem = "there is no such key" + didYouMean(cut(name), slices.Collect(maps.Keys(bySpelling())))
		case !ofFlink:
			continue
		case problem == "":
			r.Notes = append(r.Notes, noteIgnored("the program", []ignoredKey{{name: cut(name), advice: advice}})...)
			continue
		}
		r.Problems = append(r.Problems, Problem{Source: source, Message: problem})
	}
	r.layer(entries, (*Key).parseFlag)
}

// `layer` applies the values of one source over the existing ones.
func (r *Result) layer(entries []entry, parse func(*Key, string) (reflect.Value, error)) {
	here := map[string]entry{}
	for _, e := range entries {
		v, err := parse(e.key, e.text)
		if beyond, ok := errors.AsType[*boundsError](err); ok && e.key.nearest {
			v, err = beyond.bound, nil
			if beyond.above {
				r.Notes = append(r.Notes, fmt.Sprintf("%s: %s: %s; %s counts", e.source, e.spelled, beyond.message, e.key.format(v)))
			}
		}
		if err != nil {
			r.problem(e, e.key.hide(err))
			continue
		}
		value := e.key.format(v)
		if first, again := here[e.key.Name]; again && value != r.settings[e.key.Name].Value {
			r.problem(e, differs(e, first))
			continue
		}
		here[e.key.Name] = e
		r.field(e.key).Set(v)
		r.settings[e.key.Name] = Setting{Key: e.key, Value: value, Source: e.source}
	}
}

// `hide` returns the error message for an invalid value. The message omits a secret value.
func (k *Key) hide(err error) string {
	if k.Secret {
		return fmt.Sprintf("it is not a %s that fits", k.Type)
	}
	return err.Error()
}

// `differs` returns the message for two spellings of one key that have different values.
func differs(e, first entry) string {
	other := first.spelled
	switch first.source.Kind {
	case SourceFile:
		other = fmt.Sprintf("%s (line %d)", first.spelled, first.source.Line)
	case SourceEnvironment:
		other = first.source.Name
	}
	if e.key.Secret {
		return "it means the same as " + other + ", and the values differ; keep one of them"
	}
	return fmt.Sprintf("it means the same as %s, and the values differ, %q and %q; keep one of them", other, e.text, first.text)
}

func (r *Result) problem(e entry, message string) {
	r.unread[e.key.Name] = true
	r.Problems = append(r.Problems, Problem{Source: e.source, Key: e.spelled, Message: message})
}

func (r *Result) field(k *Key) reflect.Value {
	return reflect.ValueOf(&r.Config).Elem().FieldByIndex(k.index)
}

// check validates the combinations of several keys.
func (r *Result) check(reader Reader) {
	conflicts := r.Config.Job.conflicts()
	if reader != ForProgram {
		conflicts = append(CheckNode(r.Config.Node), conflicts...)
	}
	for _, c := range conflicts {
		unknown := reader == ForCheck && c.Needs != "" && !r.IsSet(c.Needs)
		if unknown || r.unread[c.Key] || r.unread[c.With] || r.unread[c.Needs] {
			continue
		}
		key := c.Key
		if !r.IsSet(key) && c.With != "" {
			key = c.With
		}
		r.Problems = append(r.Problems, Problem{Source: r.settings[key].Source, Key: key, Message: c.Message})
	}
}

// noteIdle adds notes about options that belong to a restart strategy other than the chosen one.
func (r *Result) noteIdle() {
	chosen := r.Config.Job.Restart.Type
	for _, s := range r.Settings() {
		rest, ok := strings.CutPrefix(s.Key.Name, "restart-strategy.")
		strategy, _, option := strings.Cut(rest, ".")
		if ok && option && chosen != "" && chosen != strategy && r.IsSet(s.Key.Name) {
			r.Notes = append(r.Notes, fmt.Sprintf("%s: %s has no effect: restart-strategy.type is %s", s.Source, s.Key.Name, chosen))
		}
	}
}
