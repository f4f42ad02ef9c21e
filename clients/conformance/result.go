package conformance

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// EnvResults names the file to which results are added, one a line, for matrix.md.
const EnvResults = "HOLDFAST_CONFORMANCE_RESULTS"

// Result is what became of a scenario.
type Result struct {
	Language string
	Mode     Mode
	// Level is protocol, simple or semantics.
	Level    string
	Scenario string
	Passed   bool
	// Excluded is why it need not pass.
	Excluded string
}

// Hold runs a scenario for a language. One that exclusions/ has must fail.
func (l Language) Hold(t *testing.T, level, scenario string, run func(testing.TB)) {
	t.Helper()
	result := Result{Language: l.Name, Mode: l.Mode, Level: level, Scenario: scenario}
	excluded, err := l.exclusions()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		result.Passed = !t.Failed()
		if err := result.add(os.Getenv(EnvResults)); err != nil {
			t.Error(err)
		}
	})
	result.Excluded = excluded[scenario]
	if result.Excluded == "" {
		run(t)
		return
	}
	if _, ok := Try(t, run); ok {
		t.Errorf("exclusions/%s has this scenario (%s), and it passes: take it out", l.Name, result.Excluded)
	}
}

// exclusions returns the reasons by scenario: a line has both, with " | " between them.
func (l Language) exclusions() (map[string]string, error) {
	b, err := os.ReadFile(filepath.Join(l.root, "clients", "conformance", "exclusions", l.Name))
	if err != nil {
		return nil, err
	}
	out := map[string]string{}
	for line := range strings.Lines(string(b)) {
		scenario, reason, ok := strings.Cut(strings.TrimSpace(line), " | ")
		if !ok || reason == "" {
			return nil, fmt.Errorf("exclusions/%s: %q is not a scenario and a reason with \" | \" between them", l.Name, strings.TrimSpace(line))
		}
		out[scenario] = reason
	}
	return out, nil
}

func (r Result) add(file string) error {
	if file == "" {
		return nil
	}
	line, err := json.Marshal(r)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(append(line, '\n'))
	return errors.Join(err, f.Close())
}
