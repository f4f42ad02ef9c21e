// The job of integration/e2e/connectors/relay_test.go. It copies a topic and prints the values, and sets nothing on its source or
// its sink.
import { fromKafka, main } from "holdfast"

const { KAFKA: bootstrapServers = "", RELAY_FROM = "", RELAY_TO = "", ONCE } = process.env

const values = fromKafka({ uid: "in", bootstrapServers, topics: RELAY_FROM })
values.toKafka({ uid: "out", bootstrapServers, topics: RELAY_TO })
await main(values.print().job({ name: "relay", exactlyOnce: Boolean(ONCE) }))
