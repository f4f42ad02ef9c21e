// Groups each user's clicks into sessions that end after 30 minutes without a click.
import { csv, fromFiles, main, row, string, timestamp } from "holdfast"

const Click = row({ user: string, at: timestamp })
const gap = 30 * 60_000
const clock = (ms: number) => new Date(ms).toISOString().slice(11, 16)

const sessions = fromFiles({ path: "clicks.csv", format: csv(Click), eventTime: { column: "at" } })
  .keyBy((click) => click.user)
  .window({ gap })
  .count()
  .map(({ key, start, end, value }) => `${key} from ${clock(start)} to ${clock(end - gap)}, clicks: ${value}`)

await main(sessions.print().job({ name: "sessions" }))
