// Package publishtest tests targets without a cluster. It has a sink's record (Log), publishers that die or pause at crash points, the
// scenarios for every target (RunTarget), and more scenarios for Kafka (Run).
package publishtest
