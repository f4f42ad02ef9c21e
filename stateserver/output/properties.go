package output

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/feature"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// secretPrefix is how the names of the variables begin that a job may name.
const secretPrefix = "HOLDFAST_SECRET_"

// maxSecretBytes bounds a file that a property names.
const maxSecretBytes = 64 << 10

var reference = regexp.MustCompile(`\$\{(env|file):([^}]*)\}`)

// resolver fills references in properties. Whoever submits a job chooses the references
// and the brokers that learn their values, so only what the owner of the node has meant
// for this is given out.
type resolver struct {
	directory string // of the files; empty: there are none
}

// Resolve replaces the references to secrets in properties, reading files from a directory. Errors never contain a value.
func Resolve(properties map[string]string, directory string) (map[string]string, error) {
	return resolver{directory}.properties(properties)
}

// properties resolves the values. No error has a value in it.
func (r resolver) properties(given map[string]string) (map[string]string, error) {
	out := make(map[string]string, len(given))
	for _, name := range slices.Sorted(maps.Keys(given)) {
		var failed error
		out[name] = reference.ReplaceAllStringFunc(given[name], func(ref string) string {
			m := reference.FindStringSubmatch(ref)
			v, err := r.value(m[1], m[2])
			if err != nil {
				failed = fmt.Errorf("property %s: %w", name, err)
			}
			return v
		})
		if failed != nil {
			return nil, failed
		}
	}
	return out, nil
}

func (r resolver) value(kind, name string) (string, error) {
	if kind == "env" {
		if err := checkVariable(name); err != nil {
			return "", err
		}
		v, ok := os.LookupEnv(name)
		if !ok {
			return "", fmt.Errorf("the variable %s is not set on this node", name)
		}
		return v, nil
	}
	return r.file(name)
}

func checkVariable(name string) error {
	if !strings.HasPrefix(name, secretPrefix) {
		return fmt.Errorf("the variable %.100q may not be used; only variables whose names start with %s are allowed", name, secretPrefix)
	}
	return nil
}

// file reads a file below the directory, wherever links in it lead.
func (r resolver) file(name string) (string, error) {
	if r.directory == "" {
		return "", errors.New("this node allows no secret files: sink.secrets.directory is not set")
	}
	if filepath.IsAbs(name) {
		below, err := filepath.Rel(r.directory, name)
		if err != nil {
			return "", fmt.Errorf("the file %.100q does not lie below sink.secrets.directory", name)
		}
		name = below
	}
	root, err := os.OpenRoot(r.directory)
	if err != nil {
		return "", fmt.Errorf("sink.secrets.directory cannot be opened: %w", err)
	}
	defer root.Close()
	f, err := root.Open(name)
	if err != nil {
		return "", fmt.Errorf("a file of sink.secrets.directory: %w", err)
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxSecretBytes+1))
	switch {
	case err != nil:
		return "", fmt.Errorf("a file of sink.secrets.directory: %w", err)
	case len(b) > maxSecretBytes:
		return "", fmt.Errorf("the file %.100q has more than %d bytes", name, maxSecretBytes)
	}
	return strings.TrimSuffix(strings.TrimSuffix(string(b), "\n"), "\r"), nil
}

// SecretsOf names the secrets that a host would read for a sink, each as env:NAME or file:NAME, with NAME relative to directory.
func SecretsOf(k *holdfastv1.SinkSpec, directory string) (secrets []string) {
	if !exactlyOnce(k) {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(k.Properties)) {
		for _, m := range reference.FindAllStringSubmatch(k.Properties[name], -1) {
			if below, err := filepath.Rel(directory, m[2]); m[1] == "file" && filepath.IsAbs(m[2]) && err == nil {
				m[2] = below
			}
			secrets = append(secrets, m[1]+":"+m[2])
		}
	}
	return secrets
}

// CheckProperties refuses properties with which no host could publish. It removes those without effect from the specification, and names them
// in the warnings. version is the cluster version, since hosts of earlier builds know fewer properties.
func CheckProperties(spec *holdfastv1.JobSpec, version uint32) (warnings []string, e *holdfastv1.Error) {
	var wrong []string
	for _, o := range spec.GetOperators() {
		if !exactlyOnce(o.GetSink()) {
			continue
		}
		without, err := CheckSink(o.Sink, version)
		if err != nil {
			wrong = append(wrong, fmt.Sprintf("sink %q: %s", o.Uid, err))
		}
		if len(without) > 0 {
			warnings = append(warnings, fmt.Sprintf("sink %q: %s: without effect, since exactly-once output is sent checkpoint by checkpoint, and again until it is published",
				o.Uid, strings.Join(without, ", ")))
		}
	}
	if len(wrong) > 0 {
		return nil, coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC, strings.Join(wrong, "; "), "field", "operators.sink.properties")
	}
	return warnings, nil
}

// CheckSink is [CheckProperties] of one sink of the guarantee EXACTLY_ONCE.
func CheckSink(k *holdfastv1.SinkSpec, version uint32) (without []string, err error) {
	without, err = publish.CheckProperties(k.Properties)
	problems := []error{err}
	for _, name := range slices.Sorted(maps.Keys(k.Properties)) {
		for _, m := range reference.FindAllStringSubmatch(k.Properties[name], -1) {
			if m[1] == "env" {
				problems = append(problems, checkVariable(m[2]))
			}
		}
	}
	if k.Properties[partitionerProperty] != "" && !feature.SinkPartitioners.EnabledAt(version) {
		problems = append(problems, fmt.Errorf("partitioner needs cluster version %d with exactly-once output, but the cluster is at version %d until all of its nodes are upgraded", feature.SinkPartitioners, version))
	}
	if len(without) > 0 {
		k.Properties = maps.Clone(k.Properties)
		for _, name := range without {
			delete(k.Properties, name)
		}
	}
	return without, joined(problems)
}

// joined is one line of all errors.
func joined(all []error) error {
	var texts []string
	for _, err := range all {
		if err != nil {
			texts = append(texts, err.Error())
		}
	}
	if len(texts) == 0 {
		return nil
	}
	return errors.New(strings.Join(texts, "; "))
}
