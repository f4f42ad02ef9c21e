package migration

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// MovedFrom030 is the warning for the program of a job that had the behaviour of release 0.3.0.
const MovedFrom030 = "the job had the behaviour of release 0.3.0, and now has today's: a function after a window or a join gets each result " +
	"once, a join key with a null part matches nothing, and another spelling of a field's name fills the field (docs/reference/upgrades.md)"

// Submission removes the editions that mean today's behaviour from a submitted specification. It returns an error that names the
// replacement of any other edition.
func Submission(spec *holdfastv1.JobSpec) error {
	if spec.Defaults != "" && spec.Defaults != Release040 {
		return fmt.Errorf("pipeline.defaults=%.40s is no longer supported: remove the setting, and set %s=written on each file sink "+
			"with partitions (docs/reference/upgrades.md)", spec.Defaults, partitionValues)
	}
	spec.Defaults = ""
	var problems []string
	for _, o := range spec.Operators {
		if EditionOf(o) == "" {
			continue
		}
		check := CheckSink(o.Sink.GetConnector(), o.Sink.GetProperties())
		if o.Source != nil {
			check = checkEdition(o.Source.Properties, SourceProperties(o.Source.Connector, o.Source.Properties))
		}
		if check != nil {
			problems = append(problems, fmt.Sprintf("%s: %v", nameOf(o), check))
		}
		delete(propertiesOf(o), Property)
	}
	if len(problems) > 0 {
		return errors.New(strings.Join(problems, "; "))
	}
	return nil
}

// CheckSink returns an error that names the replacement if the properties of a sink name an edition other than today's.
func CheckSink(connector string, properties map[string]string) error {
	return checkEdition(properties, SinkProperties(connector, properties))
}

func checkEdition(given, expanded map[string]string) error {
	edition := given[Property]
	if edition == "" || edition == Release030 {
		return nil
	}
	if lacking := lines(expanded, given); lacking != "" {
		return fmt.Errorf("the property %s=%s is no longer supported; replace it with %s", Property, edition, lacking)
	}
	return fmt.Errorf("the property %s=%.40s is no longer supported; remove it", Property, edition)
}

// CheckKept returns an error if a job would continue from the state of the migrated operators `before` without setting the properties
// that [Job] has written into them. Keys could then be read differently and miss their state, and output could change its place or form.
func CheckKept(before []*holdfastv1.Operator, spec *holdfastv1.JobSpec) error {
	var problems []string
	for _, was := range before {
		i := slices.IndexFunc(spec.Operators, func(o *holdfastv1.Operator) bool { return o.Uid == was.GetUid() })
		if i < 0 || len(was.GetMigratedProperties()) == 0 {
			continue
		}
		now := spec.Operators[i]
		// Only those properties count that the operator can still have, with its present connector and format.
		could := Job(InJob(&holdfastv1.JobSpec{Defaults: Release030, Operators: []*holdfastv1.Operator{{Source: now.Source, Sink: now.Sink}}}, Release020))
		needed := Written(was)
		maps.DeleteFunc(needed, func(key, _ string) bool { return !slices.Contains(could.Operators[0].MigratedProperties, key) })
		if len(needed) > 0 {
			problems = append(problems, fmt.Sprintf("to %s add %s", nameOf(now), lines(needed, nil)))
		}
	}
	if len(problems) == 0 {
		return nil
	}
	return fmt.Errorf("the job has run with the defaults of an earlier release, which its program must now set as properties: %s. "+
		"A later version may change or remove them", strings.Join(problems, "; "))
}

// lines lists the properties that `given` lacks.
func lines(properties, given map[string]string) string {
	var out []string
	for _, key := range slices.Sorted(maps.Keys(properties)) {
		if _, has := given[key]; !has {
			out = append(out, fmt.Sprintf("%q: %q", key, properties[key]))
		}
	}
	return strings.Join(out, ", ")
}

func nameOf(o *holdfastv1.Operator) string {
	if o.Source != nil {
		return fmt.Sprintf("the source %q", o.Uid)
	}
	return fmt.Sprintf("the sink %q", o.Uid)
}
