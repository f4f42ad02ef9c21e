// The job of integration/e2e/connectors/copies_test.go: it copies golden rows along some routes, through the types of the language.
import * as hf from "holdfast"
import { Golden } from "./golden.js"

interface Place {
  kind: "files" | "kafka" | "postgres"
  name: string
  format: Record<string, string>
}

const { KAFKA: bootstrapServers = "", DATABASE = "", COPIES = "", SKIP } = process.env
const formatOf = (place: Place) => ({ ...hf.jsonLines(Golden), properties: place.format })

function read(from: Place, uid: string): hf.Stream<hf.Infer<typeof Golden>> {
  const format = formatOf(from)
  if (from.kind === "files") return hf.fromFiles({ uid, path: from.name, format })
  return hf.fromKafka({ uid, bootstrapServers, topics: from.name, start: "earliest", stop: "latest", format })
}

function write(rows: hf.Stream<hf.Infer<typeof Golden>>, to: Place, uid: string): hf.Sink {
  const format = formatOf(to)
  if (to.kind === "files") return rows.toFiles({ uid, path: to.name, format })
  if (to.kind === "kafka") return rows.toKafka({ uid, bootstrapServers, topics: to.name, format, guarantee: "exactly-once" })
  return rows.toPostgres({ uid, url: DATABASE, table: to.name, password: `\${env:HOLDFAST_SECRET_PG}` })
}

const routes: { from: Place; to: Place[] }[] = JSON.parse(COPIES)
const [first, ...others] = routes.flatMap(({ from, to }, i) => {
  const rows = read(from, `from-${i}`)
  return to.map((place, j) => write(rows, place, `to-${i}-${j}`))
})
await hf.main((first as hf.Sink).job({ name: "copies", onRecordError: SKIP ? "skip" : "fail" }, ...others))
