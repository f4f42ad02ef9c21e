// Package connectors runs jobs in each language against real brokers, databases and files. The Go jobs are in job/.
package connectors
