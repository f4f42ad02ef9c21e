package kafka

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/kafkaconf"
)

// publishedSpec returns the specification of a sink whose output the nodes publish. The nodes get the producer's properties from
// the specification, and the node that accepts the job validates the properties.
func (s *Sink) publishedSpec() (sink.Spec, error) {
	var secrets []string
	for _, name := range slices.Sorted(maps.Keys(s.properties)) {
		v := s.properties[name]
		if v == "" || !isSecret(name) || strings.HasSuffix(name, ".url") || isReference(v) {
			continue
		}
		if instead, ok := kafkaconf.JavaOnly[name]; ok {
			return sink.Spec{}, fmt.Errorf("%w: %s cannot be set: %s", sink.ErrPermanent, name, instead)
		}
		secrets = append(secrets, name)
	}
	if len(secrets) > 0 {
		what := secrets[0] + " is a secret"
		if len(secrets) > 1 {
			what = strings.Join(secrets, ", ") + " are secrets"
		}
		return sink.Spec{}, fmt.Errorf("%w: %s in clear text, but the properties of an exactly-once sink are stored with the job in the replicated log; "+
			"refer to a secret of the nodes instead: ${env:HOLDFAST_SECRET_NAME} is a variable of holdfastd, ${file:PATH} a file below its sink.secrets.directory", sink.ErrPermanent, what)
	}
	if s.token != nil {
		return sink.Spec{}, fmt.Errorf("%w: the nodes write an exactly-once sink, and cannot call the program for a token; "+
			"set sasl.oauthbearer.token.endpoint.url, sasl.oauthbearer.client.id and sasl.oauthbearer.client.secret", sink.ErrPermanent)
	}
	if topic, again := twice(s.topics); again {
		return sink.Spec{}, fmt.Errorf("%w: the topic %q is declared twice; name it once", sink.ErrPermanent, topic)
	}
	return sink.Spec{Connector: "kafka", Topics: s.topics, Guarantee: s.guarantee, Properties: maps.Clone(s.properties)}, nil
}

// isReference reports whether a value refers to a secret on the node.
func isReference(value string) bool {
	return strings.Contains(value, "${env:") || strings.Contains(value, "${file:")
}

// `twice` returns the first duplicated name.
func twice(names []string) (string, bool) {
	seen := map[string]bool{}
	for _, name := range names {
		if seen[name] {
			return name, true
		}
		seen[name] = true
	}
	return "", false
}
