// Package sql tests SQL jobs on real nodes and a real PostgreSQL. The oracle is the same query in that database, evaluated inside each
// transaction that changes the tables.
package sql
