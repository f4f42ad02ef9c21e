// Package stream serves the streams of workers, with one session for each stream. A session validates a client's frames, applies
// those frames to the job's state, and sends the client messages that reflect the subtask's status in the log. docs/internals/protocol.md has
// the numbered rules.
package stream
