// Package rest holds the REST port to the tools that people point at it: schemathesis, Flink's command line and its
// classes, and the script of docs/reference/rest.md. tools.sh fetches them from PyPI and Maven Central.
package rest
