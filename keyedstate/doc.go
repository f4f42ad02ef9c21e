// Package keyedstate defines keyed state: its kinds and types, its operations, the lifetime of entries, the assignment of keys to
// key groups, and the columnar format of changes and values.
//
// Every backend follows these rules, so a key has the same value in every backend. The store of the memory backend is in
// raftstore/keyed, the interface for backends in stateserver/backend, and the encoding of lists and maps in internal/statevalue,
// which the clients' working copies use too.
package keyedstate
