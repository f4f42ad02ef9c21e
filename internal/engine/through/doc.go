// Package through passes a keyed stream through a Kafka topic, which splits a job into parts that fail and restart independently.
// See "Through a topic" in ../DESIGN.md.
package through
