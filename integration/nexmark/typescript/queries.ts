// The queries of the benchmark. The arguments are: servers topic query backend dir job events parallelism.
import { fromKafka, integer, json, list, main, type Stream, value } from "holdfast"

const [PERSON, AUCTION, BID] = [0, 1, 2]

interface Details {
  seller: { name: string; rating: number; address: { street: string; city: string; zip: string } }
  tags: string[]
  items: { sku: string; title: string; quantity: number; price: number }[]
}

/** A person, an auction or a bid. A person has no auction and no price, and only large events have details. */
interface Event {
  kind: number
  auction: number
  person: number
  price: number
  time: number
  channel: string
  url: string
  extra: string
  details?: Details
}

const format = json<Event>()
const ofKind = (events: Stream<Event>, kind: number) => events.filter((event) => event.kind === kind)
const byAuction = (events: Stream<Event>) => events.keyBy((event) => event.auction, { type: integer })
const byPerson = (events: Stream<Event>) => events.keyBy((event) => event.person, { type: integer })

/** Keeps the newest bid of each bidder on each auction, and emits 1 for a new pair. */
const lastBids = (bids: Stream<Event>) =>
  bids
    .keyBy((bid) => `${bid.person}/${bid.auction}`)
    .process({ last: value(format) }, (bid, { last }) => {
      const before = last.get()
      if (!before || bid.time >= before.time) last.set(bid)
      return before ? undefined : 1
    })

/** Joins each bid with its auction, whichever comes first. */
const enriched = (events: Stream<Event>) =>
  byAuction(events).process({ auction: value(format), waiting: list(format) }, function* (event, { auction, waiting }) {
    if (event.kind === AUCTION) {
      for (const bid of waiting.get()) yield bid.price - event.price
      waiting.clear()
      auction.set(event)
      return
    }
    const known = auction.get()
    if (known) yield event.price - known.price
    else waiting.add(event)
  })

const counts = (results: Stream<{ value: number }>) => results.map((result) => result.value)

const queries: Record<string, (events: Stream<Event>) => Stream<number>> = {
  map: (events) => ofKind(events, BID).map((bid) => Math.floor((bid.price * 908) / 1000)),
  sliding: (events) => counts(byAuction(ofKind(events, BID)).window({ size: 10_000, slide: 2000 }).count()),
  sessions: (events) => counts(byPerson(ofKind(events, BID)).window({ gap: 10_000 }).count()),
  last: (events) => lastBids(ofKind(events, BID)),
  join: (events) => enriched(events.filter((event) => event.kind !== PERSON)),
  interval: (events) =>
    byAuction(ofKind(events, AUCTION))
      .join(byAuction(ofKind(events, BID)), { between: [0, 2000] })
      .map(({ left: auction, right: bid }) => bid.price - auction.price),
  "left-interval": (events) =>
    byAuction(ofKind(events, BID))
      .leftJoin(byAuction(ofKind(events, AUCTION)), { between: [-100, 0] })
      .map(({ left: bid, right: auction }) => bid.price - (auction?.price ?? 0)),
  "as-of": (events) =>
    byPerson(ofKind(events, BID))
      .join(byPerson(ofKind(events, PERSON)), { table: "as-of" })
      .map(({ left: bid, right: person }) => bid.price + (person.time % 1000)),
  top: (events) =>
    counts(byAuction(ofKind(events, BID)).window({ size: 10_000 }).count())
      .keyBy(() => "all")
      .window({ size: 10_000, uid: "top", parallelism: 1 })
      .values()
      .flatMap((all) => all.value.sort((a, b) => b - a).slice(0, 3)),
}

const [bootstrapServers = "", topics = "", queryName = "", backend, dir, name = "", total, parallelism] = process.argv.slice(2)
const query = queries[queryName]
if (!query) throw new Error(`the query must be one of ${Object.keys(queries).join(", ")}, got "${queryName}"`)

const half = Math.floor(Number(total) / 2)
let [read, results, sum] = [0, 0, 0]
const timestamp = (event: Event) => {
  if (++read === half) console.log("HALF")
  return event.time
}
const eventTime = { timestamp, outOfOrderness: 4000 }
const job = query(fromKafka({ bootstrapServers, topics, start: "earliest", stop: "latest", format, eventTime }))
  .filter((number) => {
    results++
    sum += number
    return false
  })
  .print()
  .job({
    name,
    checkpointInterval: 1000,
    parallelism: Number(parallelism),
    settings: {
      "state.backend.type": backend,
      "execution.checkpointing.dir": dir,
      "execution.checkpointing.incremental": true,
      "restart-strategy.type": "none",
    },
  })
await main(job)
console.log(`RESULT ${results} ${sum}`)
