"""The Kafka source and sink, on confluent-kafka."""
