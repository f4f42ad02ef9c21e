package kafka

import (
	"context"
	"errors"
	"maps"
	"regexp"
	"strings"

	client "github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/kafka/decoding"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/kafkaconf"
	"github.com/holdfast-io/holdfast/internal/rows/messageformat"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// patternProperty is the property that holds a regular expression for selecting topics by name.
const patternProperty = "topic-pattern"

// Source implements [connector.Source] with the Go client's Kafka source.
type Source struct{}

// Settings implements [connector.Source]. The properties are those of [SourceProperties] and of the Go client.
func (Source) Settings() []any { return nil }

// SourceProperties returns the names of the properties that only a source on the nodes has, for the reference page.
func SourceProperties() []string {
	names := []string{patternProperty}
	for _, suffix := range offsetSuffixes {
		names = append(names, startPrefix+suffix, stopPrefix+suffix)
	}
	return names
}

// Traits implements [connector.Source].
func (Source) Traits(spec connector.Spec) *holdfastv1.SourceTraits {
	return &holdfastv1.SourceTraits{ReadsTopics: true, Bounded: spec.Properties[stopPrefix+".mode"] != ""}
}

// Check implements [connector.Source]. Brokers need no grant, but a registry does. The source itself validates the consumer's properties.
func (Source) Check(spec connector.Spec, _ *connector.Env) ([]connector.Place, error) {
	if spec.Properties[patternProperty] != "" && len(spec.Topics) > 0 {
		return nil, errors.New("a source must have either topics or a pattern, but this one has both")
	}
	properties, _ := sourceProperties(spec)
	if properties == nil {
		return nil, nil
	}
	format, err := messageformat.ForSource(properties)
	if err != nil {
		return nil, err
	}
	return connector.RegistryPlaces(format.Registry(), false), nil
}

// Open implements [connector.Source]. With a format, the records are rows (rule S23). Otherwise they are the bytes in the topics.
func (Source) Open(_ context.Context, spec connector.Spec, env *connector.Env) (source.Source, error) {
	format, own := sourceProperties(spec)
	src, start, stop, err := newSource(spec.Topics, own, env)
	if err != nil {
		return nil, err
	}
	src = src.WithRetryListener(watchLogin(spec, own, env))
	if start != nil {
		src = src.WithStartingOffsets(*start)
	}
	if stop != nil {
		src = src.WithBounded(*stop)
	}
	if format == nil || readsOwnJSON(spec, format) {
		return src, nil
	}
	if _, err := env.Secrets.Resolve(format); err != nil { // the node lacks a secret
		return nil, err
	}
	registry := env.Registry()
	return decoding.NewSource(src, format, decoding.WithHTTPClient(registry.HTTP), decoding.WithSecrets(registry.Resolve)), nil
}

// newSource returns a source without a format. It does not apply the offsets at which the properties start and stop it, which may be nil.
func newSource(topics []string, own map[string]string, env *connector.Env) (src *client.Source, start, stop *client.OffsetsInitializer, _ error) {
	properties, err := clientProperties(own, env)
	if err != nil {
		return nil, nil, nil, err
	}
	if start, err = takeOffsets(properties, startPrefix); err != nil {
		return nil, nil, nil, err
	}
	if stop, err = takeOffsets(properties, stopPrefix); err != nil {
		return nil, nil, nil, err
	}
	pattern := take(properties, patternProperty)
	src = client.NewTopicsSource(topics, properties)
	if pattern != "" {
		src = client.NewTopicPatternSource(pattern, properties)
	}
	return src.WithDialer(nodeDialer(env, own, properties)), start, stop, nil
}

// FirstCompacted returns the first of a source's topics that its brokers compact, or "". A topic whose settings the source may not read
// counts as not compacted.
func FirstCompacted(ctx context.Context, properties map[string]string, topics []string, env *connector.Env) (string, error) {
	own := maps.Clone(properties)
	maps.DeleteFunc(own, func(name, _ string) bool { return !connectionProperty.MatchString(name) })
	resolved, err := env.Secrets.Resolve(own)
	if err != nil {
		return "", err
	}
	c, err := NewClient(resolved, dialing(nodeDialer(env, own, resolved)))
	if err != nil {
		return "", err
	}
	defer c.Close()
	for _, topic := range topics {
		if strings.Contains(c.settingOf(ctx, topic, "cleanup.policy"), "compact") {
			return topic, nil
		}
	}
	return "", ctx.Err()
}

// connectionProperty matches the properties that a consumer and a producer both need to reach their brokers.
var connectionProperty = regexp.MustCompile(`^(bootstrap\.servers$|security\.|sasl\.|ssl\.|enable\.ssl\.)`)

// sourceProperties separates the properties of a source's format from Kafka's. Except in CSV, a SQL job reads the dates itself.
func sourceProperties(spec connector.Spec) (format, own map[string]string) {
	format, own = messageformat.Split(spec.Properties)
	if spec.SQL != nil && format["format"] != "csv" {
		delete(format, "date-order")
	}
	return format, own
}

// readsOwnJSON reports whether a SQL job checks the topic's JSON itself, in the same pass in which it finds its columns.
func readsOwnJSON(spec connector.Spec, format map[string]string) bool {
	relations := spec.SQL.GetSource().GetRelations()
	return len(relations) == 1 && !relations[0].GetChanges() && format["format"] == "json" && format["key.format"] == ""
}

// clientProperties returns a copy of a job's properties for the Go client. This node uses that client to connect on the job's
// behalf (rule S19).
func clientProperties(given map[string]string, env *connector.Env) (client.Properties, error) {
	properties, err := env.Secrets.Resolve(given)
	if err != nil {
		return nil, err
	}
	properties[kafkaconf.Confined] = "true"
	properties["engine"] = string(client.Columnar)
	return properties, nil
}

// take removes a property, and returns its value.
func take(properties map[string]string, name string) string {
	value := properties[name]
	delete(properties, name)
	return value
}
