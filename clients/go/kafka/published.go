package kafka

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/kafkaconf"
)

// The properties through which a program's tokens reach the nodes.
const (
	tokenProperty      = "sasl.oauthbearer.token"
	endpointProperty   = "sasl.oauthbearer.token.endpoint.url"
	extensionsProperty = "sasl.oauthbearer.extensions"
)

// publishedSpec returns the specification of a sink whose output the nodes publish. The nodes get the producer's properties from
// the specification, and the node that accepts the job validates the properties.
func (s *Sink) publishedSpec() (sink.Spec, error) {
	properties := maps.Clone(s.properties)
	for _, name := range s.lent() {
		if instead, ok := kafkaconf.JavaOnly[name]; ok {
			return sink.Spec{}, fmt.Errorf("%w: %s cannot be set: %s", sink.ErrPermanent, name, instead)
		}
		if !kafkaconf.MayLend(name) {
			return sink.Spec{}, fmt.Errorf("%w: %s is a secret in clear text, but the properties of an exactly-once sink are stored with the job in the replicated log; "+
				"refer to a secret of the nodes instead: ${env:HOLDFAST_SECRET_NAME} is a variable of holdfastd, ${file:PATH} a file below its sink.secrets.directory", sink.ErrPermanent, name)
		}
		properties[name] = kafkaconf.Lent(s.topic())
	}
	if s.token != nil || s.tokenFile() != "" {
		delete(properties, endpointProperty)
	}
	if topic, again := twice(s.topics); again {
		return sink.Spec{}, fmt.Errorf("%w: the topic %q is declared twice; name it once", sink.ErrPermanent, topic)
	}
	return sink.Spec{Connector: "kafka", Topics: s.topics, Guarantee: s.guarantee, Properties: properties}, nil
}

// `lent` returns the names of the properties whose values only the program has.
func (s *Sink) lent() (names []string) {
	for name, v := range s.properties {
		if v != "" && !isReference(v) && (isSecret(name) && !strings.HasSuffix(name, ".url") || s.namesFile(name)) {
			names = append(names, name)
		}
	}
	if s.token != nil {
		names = append(names, tokenProperty, extensionsProperty)
	} else if s.tokenFile() != "" {
		names = append(names, tokenProperty)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// namesFile reports whether a property names a file that the connection needs.
func (s *Sink) namesFile(name string) bool {
	used := !strings.HasPrefix(name, "ssl.") || strings.HasSuffix(strings.ToUpper(s.properties["security.protocol"]), "SSL")
	return used && kafkaconf.MayLend(name) && strings.HasSuffix(name, ".location") && s.properties[name] != "probe"
}

// tokenFile returns the path of the file that has the sink's token, or "".
func (s *Sink) tokenFile() string {
	if u, err := url.Parse(s.properties[endpointProperty]); err == nil && u.Scheme == "file" {
		return u.Path
	}
	return ""
}

// Secrets implements sink.Lender.
func (s *Sink) Secrets(ctx context.Context, mayReadFiles bool) (map[string][]byte, error) {
	if s.guarantee != sink.ExactlyOnce {
		return nil, nil
	}
	secrets := map[string][]byte{}
	for _, name := range s.lent() {
		value, path := s.properties[name], ""
		switch {
		case name == tokenProperty && s.token == nil:
			path = s.tokenFile()
		case s.namesFile(name):
			path = value
		case name == "sasl.kerberos.keytab" && mayReadFiles:
			path = strings.TrimPrefix(value, "FILE:")
		}
		secrets[name] = []byte(value)
		if path == "" {
			continue
		}
		if !mayReadFiles {
			return nil, fmt.Errorf("%w: %s", sink.ErrPermanent, kafkaconf.NamesFile(name))
		}
		content, err := kafkaconf.ReadFiles(path)
		if pathless, ok := errors.AsType[*fs.PathError](err); ok { // the value of a keytab may be the keytab itself
			err = pathless.Err
		}
		if err != nil {
			return nil, fmt.Errorf("%w: the file of %s cannot be read: %w", sink.ErrPermanent, name, err)
		}
		if name == tokenProperty {
			content = bytes.TrimSpace(content)
		}
		secrets[name] = content
	}
	if s.token == nil {
		return secrets, nil
	}
	token, err := s.token(ctx)
	if err != nil {
		return nil, fmt.Errorf("no token: %w", err)
	}
	var extensions []string
	for _, name := range slices.Sorted(maps.Keys(token.Extensions)) {
		extensions = append(extensions, name+"="+token.Extensions[name])
	}
	secrets[tokenProperty], secrets[extensionsProperty] = []byte(token.Value), []byte(strings.Join(extensions, ","))
	return secrets, nil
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
