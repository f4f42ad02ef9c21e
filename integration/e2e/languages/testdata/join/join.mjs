// The job of joins_test.go.
import { fromKafka, main } from "holdfast"

const { KAFKA: bootstrapServers, ORDERS, ROWS, JOINED, JOB, WAITS } = process.env
const read = (uid, topics) => fromKafka({ bootstrapServers, topics, uid }).keyBy((record) => record.split("=")[0])
const sink = read("orders", ORDERS)
  .join(read("rows", ROWS), { table: "newest", waitForTable: WAITS === "true" ? undefined : false, uid: "join" })
  .map(({ left, right }) => `${left} ${right}`)
  .toKafka({ bootstrapServers, topics: JOINED, uid: "joined" })
await main(sink.job({ name: JOB }))
