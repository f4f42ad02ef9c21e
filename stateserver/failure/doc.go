// Package failure builds the errors that clients and other nodes see: records with a reason, a remedy and an outcome, and the gRPC
// status of each. Every package of the server may import this package, which imports no other package of the server.
package failure
