"""Passes a keyed stream through a Kafka topic."""
