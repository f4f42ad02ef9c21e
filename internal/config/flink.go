package config

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
)

// flinkText is the table of Flink keys that Holdfast does not have. A name that ends with * matches all keys with that prefix, and
// the longest match wins.
//
//go:embed flink.json
var flinkText []byte

// flinkTable describes the Flink keys that have no field in Config.
type flinkTable struct {
	// Ignored lists the keys that change no result. A file with such a key is accepted with a warning. The value is the warning's
	// advice on what to set instead, or "" if the key can simply be deleted.
	Ignored map[string]string `json:"ignored"`
	// Refused lists the keys that must not be ignored, because that would change a result or who may read data.
	Refused map[string]refusal `json:"refused"`
	// Values maps each alternative spelling that Flink accepts for a value to the standard spelling.
	Values map[string]string `json:"values"`
}

// refusal says why a key is refused.
type refusal struct {
	// Except lists, in upper case, the values that change nothing and so are not refused.
	Except []string `json:"except,omitempty"`
	Why    string   `json:"why"`
}

var flinkKeys = sync.OnceValue(func() flinkTable {
	var t flinkTable
	if err := json.Unmarshal(flinkText, &t); err != nil {
		panic("config: flink.json: " + err.Error())
	}
	return t
})

// `find` returns the entry whose name equals `key`, or else the entry with the longest matching prefix.
func find[T any](table map[string]T, key string) (found T, length int) {
	if entry, ok := table[key]; ok {
		return entry, len(key) + 1
	}
	for pattern, entry := range table {
		begin, all := strings.CutSuffix(pattern, "*")
		// Also match the prefix itself without its final dot, because earlier versions of Flink used some prefixes as keys.
		if all && len(begin) > length && strings.HasPrefix(key+".", begin) {
			found, length = entry, len(begin)
		}
	}
	return found, length
}

// flinkKey classifies a Flink key that Holdfast does not have. The key is either refused with a problem, or ignored with advice,
// which may be empty.
func flinkKey(key, value string) (advice, problem string, known bool) {
	advice, ignored := find(flinkKeys().Ignored, key)
	refused, longer := find(flinkKeys().Refused, key)
	if longer > ignored && !slices.Contains(refused.Except, strings.ToUpper(strings.TrimSpace(value))) {
		return "", "this key of Flink is not supported: " + refused.Why, true
	}
	return advice, "", ignored+longer > 0
}

// flinkVariable finds the Flink key that a variable is named after. A variable's name does not distinguish dots from dashes, or
// upper from lower case.
func flinkVariable(name string) (key string, ok bool) {
	t, length := flinkKeys(), 0
	look := func(pattern string) {
		begin, all := strings.CutSuffix(pattern, "*")
		if v := Variable(begin); len(begin) > length && (v == name || all && strings.HasPrefix(name, v)) {
			key, length = strings.TrimSuffix(begin, "."), len(begin)
		}
	}
	for pattern := range t.Ignored {
		look(pattern)
	}
	for pattern := range t.Refused {
		look(pattern)
	}
	return key, length > 0
}

// isFlinkFamily reports whether the table has keys nested below the given name.
func isFlinkFamily(name string) bool {
	t := flinkKeys()
	for pattern := range t.Ignored {
		if strings.HasPrefix(pattern, name+".") {
			return true
		}
	}
	for pattern := range t.Refused {
		if strings.HasPrefix(pattern, name+".") {
			return true
		}
	}
	return false
}

// ignoredKey is a key of Flink that was found and has no effect.
type ignoredKey struct {
	name, advice string
	line         int // 0: not in a file
}

// noteIgnored returns one line for each group of keys with the same advice, in the order in which the keys were found.
func noteIgnored(place string, keys []ignoredKey) []string {
	var advices []string
	byAdvice := map[string][]string{}
	for _, k := range keys {
		if byAdvice[k.advice] == nil {
			advices = append(advices, k.advice)
		}
		name := k.name
		if k.line > 0 {
			name = fmt.Sprintf("%s (line %d)", name, k.line)
		}
		byAdvice[k.advice] = append(byAdvice[k.advice], name)
	}
	var notes []string
	for _, a := range advices {
		do := a
		if do == "" {
			do = "delete them, or leave them"
			if len(byAdvice[a]) == 1 {
				do = "delete it, or leave it"
			}
		}
		notes = append(notes, fmt.Sprintf("%s: of Flink, without effect here: %s: %s", place, strings.Join(byAdvice[a], ", "), do))
	}
	return notes
}
