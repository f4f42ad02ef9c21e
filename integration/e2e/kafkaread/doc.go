// Package kafkaread compares what engines read from Kafka with what franz-go's own consumer
// reads: topics that are written at random, record by record, with any brokers. Its tests have
// real ones; those of clients/go/kafka/internal/fetch use it with brokers in memory.
package kafkaread
