// Package fetch reads Kafka partitions into columns. It sends Fetch requests over franz-go's connections, and decodes record
// batches in place, without an object for each record. DESIGN.md explains why.
package fetch
