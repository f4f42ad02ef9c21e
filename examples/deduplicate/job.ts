// Drops events whose id was seen in the 24 hours before them.
import { csv, fromFiles, main, row, string, timestamp } from "holdfast"

const Event = row({ id: string, action: string, at: timestamp })

const unique = fromFiles({ path: "events.csv", format: csv(Event), eventTime: { column: "at" } })
  .keyBy((event) => event.id)
  .distinct({ uid: "unique", ttl: 24 * 3_600_000 })
  .map((event) => `${event.id}: ${event.action}`)

await main(unique.print().job({ name: "deduplicate" }))
