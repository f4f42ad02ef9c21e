"""Sources and sinks. The nodes run all but those of Kafka."""
