// Package languages runs jobs in every language that has a client, from Kafka to Kafka, while processes are killed. The programs
// are the test operators of clients/conformance, each of which installs what it needs when it is made.
//
// `make languages` runs the long ones, with 20 kills over 100,000 records; HOLDFAST_TEST_KILLS and HOLDFAST_TEST_RECORDS change that.
package languages
