// Package stream serves the streams of workers, with one session for each stream. It validates a client's frames, applies them to
// the job's state, and turns the subtask's record in the log into messages. docs/protocol.md has the numbered rules.
package stream
