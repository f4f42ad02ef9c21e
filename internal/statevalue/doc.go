// Package statevalue encodes the lists and maps of keyed state as bytes (docs/internals/protocol.md, 5.9), with or without the timestamps
// that a TTL needs.
//
// Without times:
//
//	list: elements, each uint32 length, bytes
//	map:  entries, each uint32 key length, key, uint32 value length, value;
//	      keys ascend by their bytes, none is there twice
//	keys: those of a map, each uint32 length, bytes, ascending
//
// With a TTL, each value, element and entry is preceded by the time of its last update, as int64 milliseconds since 1970. Numbers
// are little endian.
//
// No function keeps its input, and none panics on garbage.
package statevalue
