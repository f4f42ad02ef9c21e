package rows

// Transcoder converts a message payload to a row, or a row to a payload, and appends the result to dst. It fails with a *Rejection
// or *Mismatch, and is not safe for concurrent use.
type Transcoder func(dst, src []byte) ([]byte, error)

// SchemaText is the text of a schema, with all schemas that it refers to.
type SchemaText struct {
	Text       string
	References []NamedSchema // each schema comes after the schemas that it refers to
}

// NamedSchema is a schema together with the name that other schemas use to refer to it.
type NamedSchema struct{ Name, Text string }

// Shape describes the messages of a registered schema.
type Shape struct {
	// Language is AVRO, PROTOBUF or JSON.
	Language string
	// Type is the type of the decoded messages. A field is NotNull if a writer must give it.
	Type Type
	// Open is set if a writer may add fields that the schema does not name.
	Open bool
}
