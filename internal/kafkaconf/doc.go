// Package kafkaconf translates the properties of a Kafka client into options for franz-go.
//
// A [Table] passes each property to its setter, and reports invalid names and values. A [Connection] holds the settings that every
// client needs: servers, timeouts, TLS and SASL. Each kind of client adds its own properties to the table of its connection.
//
// This package defines the properties of the Go client's source and sink ([Consumer], [Producer]). They have librdkafka's names and
// defaults, because librdkafka takes over if franz-go does not support them. The properties of the producer on the nodes are in
// stateserver/connector/kafka, because the way that output is published determines what they allow.
package kafkaconf
