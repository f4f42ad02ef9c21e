// Package holdfast is the Go client of Holdfast: stateful stream processing with
// checkpoints, in an ordinary process.
//
// A program builds a job from an environment and executes it:
//
//	env := holdfast.GetExecutionEnvironment()
//	env.EnableCheckpointing(time.Second, holdfast.ExactlyOnce)
//	records := holdfast.FromSource(env, "kafka-source", source, holdfast.SimpleStringSchema)
//	keyed := holdfast.KeyBy(records, func(string) int64 { return 1 })
//	holdfast.FlatMap(keyed, "stateful-mapper", &StatefulMapper{}).Print()
//	err := env.Execute(ctx, "CheckpointExample")
//
// With SetParallelism, or HOLDFAST_PARALLELISM, each operator has several subtasks, and the values behind KeyBy go to the subtask
// that has the state of their key.
//
// Within a chain values are passed as Go passes them: a struct is copied, but what its pointers, slices and maps refer to is shared with the
// next function and with other branches. So do not change a value after it was emitted, and copy one before changing it in a stream that
// branches. State, windows and joins keep serialized copies.
//
// Names are Flink's. The protocol that it speaks is docs/protocol.md.
package holdfast
