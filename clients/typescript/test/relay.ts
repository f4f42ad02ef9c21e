// The job of integration/e2e/connectors/relay_test.go. It copies a topic and prints the values, and sets nothing on its source or
// its sink.
import { fromKafka, main } from "holdfast"

const { KAFKA: bootstrapServers = "", RELAY_FROM = "", RELAY_TO = "", ONCE, RELAY_PASSWORD } = process.env

const login = { "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.username": "relay" }
const properties: Record<string, string> = RELAY_PASSWORD ? { ...login, "sasl.password": RELAY_PASSWORD } : {}

const values = fromKafka({ uid: "in", bootstrapServers, properties, topics: RELAY_FROM })
values.toKafka({ uid: "out", bootstrapServers, properties, topics: RELAY_TO })
await main(values.print().job({ name: "relay", ...(ONCE ? { exactlyOnce: true } : {}) }))
