package kafkaconf

import (
	"maps"
	"strings"
)

// A program lends the nodes the secrets of a sink that they write. The stored properties only mark the places of those secrets.

const lentPrefix = "${program:"

// Lent returns the value that stands for a secret of the program. `name` tells apart the sinks of a job.
func Lent(name string) string { return lentPrefix + name + "}" }

// IsLent reports whether a value stands for a secret of the program.
func IsLent(value string) bool { return strings.HasPrefix(value, lentPrefix) }

// MayLend reports whether a property belongs to the login at the brokers, so that a program may lend its value.
func MayLend(name string) bool {
	return strings.HasPrefix(name, "sasl.") || strings.HasPrefix(name, "ssl.") || strings.HasPrefix(name, "https.")
}

// LentSetters returns the setters for the properties that a node accepts only from a program that lends them.
func (c *Connection) LentSetters() map[string]Setter {
	setters := c.keySetters()
	setters["ssl.crl.location"] = Text(&c.revoked)
	return setters
}

// VerificationSetter returns the setter of enable.ssl.certificate.verification.
func (c *Connection) VerificationSetter() Setter { return OneOf(&c.verify, "true", "false") }

// ForNodes returns the properties of a program's producer without those that only such a producer has. `t` lists what the nodes know.
func ForNodes(t Table, properties map[string]string) map[string]string {
	protocol := strings.ToUpper(properties["security.protocol"])
	kept := maps.Clone(properties)
	maps.DeleteFunc(kept, func(name, value string) bool {
		_, known := t.Setters[name]
		return !known && ofLibrdkafka(name) || known && !hasReference(protocol) && needs(name, protocol) != "" ||
			strings.HasSuffix(name, ".ca.location") && value == "probe"
	})
	if kept["sasl.mechanism"]+kept["sasl.mechanisms"] == "" && kept["sasl.kerberos.keytab"] != "" {
		kept["sasl.mechanism"] = mechanismKerberos // librdkafka's default
	}
	return kept
}

// NamesFile returns the advice for a property that names a file of a program that the nodes run.
func NamesFile(name string) string {
	return name + " names a file, and nodes do not read a program's files; write the PEM itself into ssl.ca.pem, ssl.certificate.pem or ssl.key.pem, " +
		"or set that property to ${file:PATH} with a file below the nodes' sink.secrets.directory"
}
