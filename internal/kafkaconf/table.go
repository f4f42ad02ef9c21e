package kafkaconf

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/config"
)

// Setter applies the value of a property. Its error must not contain the value.
type Setter func(value string) error

// Table lists the properties that a client understands.
type Table struct {
	// Client and Reader are used in errors. Client names the kind of client, such as "producer", and Reader names who interprets
	// the properties, such as "the host".
	Client, Reader string
	// Brokers describes the purpose of bootstrap.servers, for errors.
	Brokers string
	Setters map[string]Setter
	Surroundings
	// Refused lists unsupported names that users may expect to work, each with the alternative.
	Refused map[string]string
}

// Check validates the names and values of the user's unresolved properties, and reports all problems. It skips values that still
// contain a reference (${env:NAME}, ${file:PATH}), and never shows a secret.
func (t Table) Check(given map[string]string) error { return t.set(given, true) }

// Parse is like [Table.Check] for values that may come from secrets: errors contain no value.
func (t Table) Parse(resolved map[string]string) error { return t.set(resolved, false) }

func (t Table) set(given map[string]string, asWritten bool) error {
	var wrong problems
	for _, name := range slices.Sorted(maps.Keys(given)) {
		wrong.add(t.setOne(name, given[name], asWritten))
	}
	if given["bootstrap.servers"] == "" {
		wrong.add(fmt.Errorf("bootstrap.servers is missing: %s", t.Brokers))
	}
	if len(wrong) == 0 {
		wrong.add(t.together(given))
	}
	return wrong.err()
}

func (t Table) setOne(name, value string, asWritten bool) error {
	if why := javaOnly(name, value); why != "" {
		return fmt.Errorf("%s cannot be set: %s", name, why)
	}
	set, err := t.lookUp(name)
	if err != nil || asWritten && hasReference(value) {
		return err
	}
	err = set(value)
	switch {
	case err != nil && asWritten:
		return fmt.Errorf("%s = %.100q: %w", name, shown(name, value), err)
	case err != nil:
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// problems holds several errors that are shown together on one line.
type problems []error

func (p *problems) add(err error) {
	if err != nil {
		*p = append(*p, err)
	}
}

func (p problems) err() error {
	switch len(p) {
	case 0:
		return nil
	case 1:
		return p[0]
	}
	return p
}

// Error implements error. The list of known properties appears once, at the end.
func (p problems) Error() string {
	var all []string
	known := ""
	for _, err := range p {
		var unknown *unknownError
		if errors.As(err, &unknown) {
			all, known = append(all, unknown.what), "; it knows "+unknown.known
			continue
		}
		all = append(all, err.Error())
	}
	return strings.Join(all, "; ") + known
}

// Unwrap returns the errors, for errors.Is.
func (p problems) Unwrap() []error { return p }

// `shown` returns the value in a form that is safe to show in an error.
func shown(name, value string) string {
	if strings.Contains(name, "password") || strings.Contains(name, "key") || strings.Contains(name, "pem") || strings.Contains(name, "username") ||
		strings.Contains(name, "secret") || strings.HasSuffix(name, "token") {
		return "..."
	}
	return value
}

func hasReference(value string) bool {
	return strings.Contains(value, "${env:") || strings.Contains(value, "${file:") || IsLent(value)
}

func (t Table) lookUp(name string) (Setter, error) {
	if set, ok := t.Setters[name]; ok {
		return set, nil
	}
	if why, ok := t.Refused[name]; ok {
		return nil, fmt.Errorf("%s cannot be set: %s", name, why)
	}
	all := slices.Sorted(maps.Keys(t.Setters))
	near := config.Suggest(name, slices.Clone(all))
	return nil, &unknownError{fmt.Sprintf("%.100s is not a property of a %s that %s understands%s", name, t.Client, t.Reader, near), strings.Join(all, ", ")}
}

// unknownError reports an unknown property, and lists the known ones.
type unknownError struct{ what, known string }

// Error implements error.
func (e *unknownError) Error() string { return e.what + "; it knows " + e.known }

// `together` checks the properties that depend on each other.
func (t Table) together(given map[string]string) error {
	protocol := strings.ToUpper(given["security.protocol"])
	if hasReference(protocol) {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if other := needs(name, protocol); other != "" && given[name] != "" {
			return fmt.Errorf("%s has no effect while security.protocol is not %s", name, other)
		}
	}
	if !strings.HasPrefix(protocol, "SASL_") {
		return nil
	}
	mechanism := given["sasl.mechanism"]
	if mechanism == "" {
		mechanism = given["sasl.mechanisms"]
	}
	if mechanism == "" {
		return fmt.Errorf("sasl.mechanism is missing: security.protocol is %s, and %s has %s", protocol, t.Reader, strings.Join(mechanisms, ", "))
	}
	if name := missing(strings.ToUpper(mechanism), given, t.Surroundings); name != "" {
		return fmt.Errorf("%s is missing: sasl.mechanism is %s", name, strings.ToUpper(mechanism))
	}
	return nil
}

// `needs` checks whether the named property has an effect under `protocol`. If not, `needs` returns the protocols under which the
// property would have an effect.
func needs(name, protocol string) string {
	switch {
	case strings.HasPrefix(name, "sasl.") && !strings.HasPrefix(protocol, "SASL_"):
		return "SASL_SSL or SASL_PLAINTEXT"
	case strings.HasPrefix(name, "ssl.") && !strings.HasSuffix(protocol, "SSL"):
		return "SSL or SASL_SSL"
	}
	return ""
}
