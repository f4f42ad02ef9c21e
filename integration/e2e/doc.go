// Package e2e runs scenarios with processes that are killed for real, and the
// walk-through of the example by the command line with a real Apache Kafka.
// The kills in leaderkill_test.go need only Go. The other tests have the build tag
// full, and `make test-e2e` provides their servers.
package e2e
