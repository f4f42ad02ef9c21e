// Package publishtest tests targets without a cluster. It provides a simulated log for one sink (Log), publishers that die or pause
// at crash points, the scenarios for every target (RunTarget), and more scenarios for Kafka (Run).
package publishtest
