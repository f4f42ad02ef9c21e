// Package fetch reads partitions of Kafka as columns: Fetch requests on connections of
// franz-go, and record batches taken apart where they lie, without an object for a record.
// DESIGN.md has the why.
package fetch
