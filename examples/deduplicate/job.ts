// Drops events whose id was seen in the last 24 hours.
import { boolean, csv, fromFiles, main, row, string, value } from "holdfast"

const Event = row({ id: string, action: string })

const unique = fromFiles({ path: "events.csv", format: csv(Event) })
  .keyBy((event) => event.id)
  .process({ seen: value(boolean, { ttl: { ms: 24 * 3_600_000 } }) }, function* (event, { seen }) {
    if (seen.get()) return
    seen.set(true)
    yield `${event.id}: ${event.action}`
  })

await main(unique.print().job({ name: "deduplicate" }))
