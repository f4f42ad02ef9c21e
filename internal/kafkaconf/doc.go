// Package kafkaconf translates the properties of a Kafka client into options for franz-go.
//
// A [Table] passes each property to its setter, and reports invalid names and values. A [Connection] holds the settings that every
// client needs: servers, timeouts, TLS and SASL. Each kind of client adds its specific properties to the Connection's table.
//
// This package defines the properties of the Go client's source and sink ([Consumer], [Producer]). These properties have
// librdkafka's names and defaults, because the client falls back to librdkafka if franz-go does not support a property. The
// properties of the nodes' producer are defined in stateserver/connector/kafka, because the allowed values depend on how output is
// published.
package kafkaconf
