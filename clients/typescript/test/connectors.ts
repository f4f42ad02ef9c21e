// Each connector on real servers, which TestConnectors_TypeScript of integration/e2e/connectors starts.
import assert from "node:assert/strict"
import { execFileSync } from "node:child_process"
import { randomBytes } from "node:crypto"
import { once } from "node:events"
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, symlinkSync, writeFileSync } from "node:fs"
import { describe, test } from "node:test"
import { setTimeout as sleep } from "node:timers/promises"
import * as hf from "holdfast"
import { comparable, Golden, goldenLines } from "./golden.js"

const variable = (name: string) => process.env[name] ?? assert.fail(`${name} is not set`)
const unique = () => `t${randomBytes(6).toString("hex")}`
const logger = { info() {}, warn: console.error, error: console.error }
const range = (length: number) => Array.from({ length }, (_, n) => n)

function run(sink: hf.Sink, options: Partial<hf.JobOptions> = {}, how: hf.RunOptions = {}): Promise<void> {
  return hf.run(sink.job({ name: unique(), checkpointInterval: 100, ...options }), { logger, ...how })
}

async function collect<T>(stream: hf.Stream<T>, options?: Partial<hf.JobOptions>): Promise<T[]> {
  const batches = new Map<string, T[]>()
  const sink = stream.forEachCommitted(({ id, values }) => batches.set(id, values))
  await run(sink, options)
  return [...batches.values()].flat()
}

async function until(condition: () => boolean): Promise<void> {
  for (let tries = 0; !condition(); tries++) {
    assert.ok(tries < 3000, `it has not happened that ${condition}`)
    await sleep(20)
  }
}

function directory(input?: string): string {
  const path = mkdtempSync(`${variable("FILES")}/`)
  if (input) writeFileSync(`${path}/input`, input)
  return path
}

const lines = (path: string) =>
  readdirSync(path).flatMap((name) => (/^[._]/.test(name) ? [] : readFileSync(`${path}/${name}`, "utf8").trim().split(/\r?\n/)))
const sql = (statement: string) => String(execFileSync(variable("PSQL"), ["-XAtqc", statement, variable("DATABASE")])).trim()

function table(columns: string) {
  const name = unique()
  sql(`CREATE TABLE ${name} (${columns})`)
  return { url: variable("DATABASE"), table: name, password: `\${env:HOLDFAST_SECRET_PG}` }
}

const topic = (name: string) =>
  ({ bootstrapServers: variable("KAFKA"), topics: variable(name), start: "earliest", stop: "latest" }) as const
const Order = hf.row({ customer: hf.string, amount: hf.decimal })

describe("connectors", { concurrency: 4 }, () => {
  test("the README's first job runs without a cluster, and a second run adds nothing", () => {
    const [cwd, client] = [directory(), new URL("..", import.meta.url)]
    mkdirSync(`${cwd}/node_modules`)
    symlinkSync(client, `${cwd}/node_modules/holdfast`)
    writeFileSync(`${cwd}/job.mjs`, /```js\n(.*?)```/s.exec(readFileSync(new URL("README.md", client), "utf8"))?.[1] ?? "")
    writeFileSync(`${cwd}/orders.csv`, readFileSync(new URL("../python/examples/first_job/orders.csv", client)))
    const env = { PATH: variable("PATH"), HOME: directory(), HOLDFASTD: variable("HOLDFASTD") }
    for (const _ of range(2))
      execFileSync(variable("CLI"), ["run", "--local", "--", "node", "job.mjs"], { cwd, env, timeout: 60_000 })
    const want = ["2026-03-02,ada,2", "2026-03-02,grace,2", "2026-03-03,ada,1", "2026-03-03,linus,1", "day,customer,orders"]
    assert.deepEqual(lines(`${cwd}/counts`).sort(), want)
  })

  test("the golden rows pass through JSON Lines, CSV and Parquet", async () => {
    let [path, format] = [directory(goldenLines.join("\n")), hf.jsonLines(Golden)]
    for (const next of [hf.csv(Golden), hf.parquet(Golden), hf.jsonLines(Golden)]) {
      const rows = hf.fromFiles({ path, format })
      path = directory()
      format = next
      await run(rows.toFiles({ path, format }))
    }
    assert.deepEqual(lines(path).map(comparable), goldenLines.map(comparable))
  })

  test("the fields of a row type find their columns in every format, however those are spelled", async () => {
    const Spelled = hf.row({ "Customer Name": hf.string, SHIP_TO: hf.row({ Zip_Code: hf.string }) })
    const Wanted = hf.row({ customerName: hf.string, shipTo: hf.row({ zipCode: hf.string }) })
    for (const format of [hf.csv, hf.jsonLines, hf.parquet]) {
      const path = directory()
      await run(
        hf.fromValues([{ "Customer Name": "ann", SHIP_TO: { Zip_Code: "01" } }]).toFiles({ path, format: format(Spelled) }),
      )
      const got = await collect(hf.fromFiles({ path, format: format(Wanted) }))
      assert.deepEqual(got, [{ customerName: "ann", shipTo: { zipCode: "01" } }])
    }
  })

  test("a spreadsheet is converted, and what fails goes to a file", async () => {
    const [path, letters] = [directory("\ufeffAmount;Customer\r\n12,50;007\r\nmuch;ann\r\n1,25;bob\r\n"), directory()]
    const orders = hf.fromFiles({ path, format: hf.csv(Order) })
    const found = orders.mapAsync(async (order) => (order.customer === "bob" ? new Promise(() => {}) : order), { timeout: 1 })
    const got = await collect(found, { onRecordError: { path: letters, format: hf.jsonLines() } })
    assert.deepEqual(got, [{ customer: "007", amount: "12.50" }])
    const [unread, late] = lines(letters).map((line) => JSON.parse(line))
    assert.deepEqual([unread.offset, unread.value.trim(), late.offset, late.exception], [3, "much;ann", 4, "TimeoutError"])
  })

  test("a bad line ends the program with its place", async () => {
    const orders = hf.fromFiles({ path: directory("customer,amount\nann,much\n"), format: hf.csv(Order) })
    await assert.rejects(collect(orders), { exitStatus: 78, message: /input line 2.*amount/ })
  })

  test("an integer that a number cannot hold ends the program with its place", async () => {
    const rows = hf.fromFiles({ path: directory("id\n9007199254740993\n"), format: hf.csv(hf.row({ id: hf.integer })) })
    await assert.rejects(collect(rows), { exitStatus: 78, message: /input line 2.*field id.*int64/ })
  })

  test("a bounded job logs its progress", async () => {
    let shown = false
    const info = (text: string) => {
      shown ||= /\d %/.test(text)
    }
    const texts = hf.fromFiles({ path: directory("line\n".repeat(20_000)), format: hf.textLines() })
    const path = directory()
    const slowed = texts.filter(() => shown || sleep(1, true))
    await run(slowed.toFiles({ path, format: hf.textLines() }), {}, { logger: { ...logger, info } })
    assert.deepEqual([shown, lines(path).length], [true, 20_000])
  })

  test("the time of a function names partitions, and no row of a bounded source is late", async () => {
    const [path, format] = [directory(), hf.csv(hf.row({ day: hf.integer }))]
    const days = hf.fromFiles({
      path: directory("day\n9\n9\n9\n1\n"),
      format,
      eventTime: { timestamp: ({ day }) => day * 86_400_000 },
    })
    const counts = days
      .keyBy(() => "")
      .window({ size: 1000 })
      .count()
    await run(counts.toFiles({ path, format: hf.csv("value INT", { unknownFields: "ignore" }), partitionBy: "date()" }))
    assert.deepEqual([...lines(`${path}/date=1970-01-02`), ...lines(`${path}/date=1970-01-10`)], ["value", "1", "value", "3"])
  })

  test("a table takes inserts, upserts and deletes", async () => {
    const columns = "id bigint, n numeric DEFAULT 5, data bytea, at timestamptz, x float"
    const [log, newest, id] = [table(columns), table(`${columns}, PRIMARY KEY (id)`), 2n ** 53n + 1n]
    const first = { id, n: "1.50", data: Buffer.from([0, 255]), at: new Date(1000), x: Number.NaN }
    const rows = hf.fromValues([first, { id: 2n }, { id: 2n, n: null }, { id: 3n }, { id, n: undefined }, { id: 3n, n: "0" }])
    rows.toPostgres({ ...log, uid: "log" })
    await run(rows.toPostgres({ ...newest, key: "id", deletes: (row) => row.n === "0" }))
    assert.equal(sql(`SELECT count(*), sum(n) FROM ${log.table}`), "6|16.50")
    const got = sql(`SELECT id, n, data, extract(epoch FROM at)::int, x FROM ${newest.table} ORDER BY id`)
    assert.equal(got, "2||||\n9007199254740993|1.50|\\x00ff|1|NaN")
  })

  test("changes feed an upsert and table joins, and keep a TOAST value", async () => {
    const events = [
      { id: 1, op: "r", after: { id: 1, name: "Ann", bio: "long" } },
      { id: 2, op: "c", after: { id: 2, name: "Bob", bio: "" } },
      { id: 1, op: "u", after: { id: 1, name: "Anna", bio: "__debezium_unavailable_value" } },
      { id: 2, op: "d", before: { id: 2, name: null, bio: null } },
    ].map(({ id, ...event }, at) => ({
      key: JSON.stringify({ id }),
      value: JSON.stringify({ ...event, source: { ts_ms: at + 1 } }),
    }))
    await run(hf.fromValues(events).toKafka({ ...topic("USERS"), guarantee: "at-least-once" }, (event) => event))
    const format = hf.debezium(hf.row({ id: hf.int64, name: hf.string, bio: hf.string }))
    const users = () => hf.fromKafka({ ...topic("USERS"), uid: "users", format, eventTime: { column: "time" } })
    const to = table("id int PRIMARY KEY, name text NOT NULL, bio text")
    await run(users().toPostgres({ ...to, key: "id" }))
    assert.equal(sql(`SELECT * FROM ${to.table}`), "1|Anna|long")
    const joined = async (changes: ReturnType<typeof users>, kind: "newest" | "as-of") => {
      const ids = hf.fromValues([1n, 2n], { eventTime: { timestamp: () => 3 } }).keyBy((id) => id, { type: hf.int64 })
      const pairs = await collect(
        ids.leftJoin(
          changes.asTable((user) => user.id),
          { table: kind },
        ),
        { parallelism: 2 },
      )
      return pairs.map(({ key, right }) => `${key} ${right && `${right.name} ${right.bio}`}`).sort()
    }
    assert.deepEqual(await joined(users(), "newest"), ["1 Anna long", "2 undefined"])
    assert.deepEqual(
      await joined(
        users().map((change) => change),
        "as-of",
      ),
      ["1 Anna long", "2 Bob "],
    )
  })

  test("Avro is written and read, without tombstones", async () => {
    const amount = { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 }
    const schema = {
      type: "record",
      name: "Order",
      fields: [
        { name: "customer", type: "string" },
        { name: "amount", type: amount },
      ],
    }
    const [format, order] = [
      hf.registry(variable("REGISTRY"), Order, { schema, autoRegister: true }),
      { customer: "ann", amount: "2.58" },
    ]
    const orders = hf.fromValues([order])
    orders.toKafka({ ...topic("ORDERS"), format, guarantee: "at-least-once", uid: "deletes" }, () => ({ key: "k", value: null }))
    await run(orders.toKafka({ ...topic("ORDERS"), format, guarantee: "at-least-once" }))
    const raw = await collect(hf.fromKafka({ ...topic("ORDERS"), format: ({ value }) => value?.toString("latin1", 5) ?? "null" }))
    assert.deepEqual(raw.sort(), ["\x06ann\x04\x01\x02", "null"])
    assert.deepEqual(await collect(hf.fromKafka({ ...topic("ORDERS"), format: hf.registry(variable("REGISTRY"), Order) })), [
      order,
    ])
  })

  test("pages count once after a failed read", async () => {
    let failures = 0
    const pages = hf.fromCursor({
      splits: () => ["0", "20", "40"],
      async read({ split, cursor }) {
        const n = Number(cursor || split)
        if (n === 35 && failures++ === 0) throw new Error("the API is away")
        return { values: [n], cursor: String(n + 1), end: n % 20 === 19, wait: 20 }
      },
    })
    assert.deepEqual(
      (await collect(pages, { parallelism: 2 })).sort((a, b) => a - b),
      range(60),
    )
    assert.equal(failures, 2)
  })

  test("a page may be larger than a message", async () => {
    const pages = hf.fromCursor({ read: () => ({ values: range(6).map(() => "x".repeat(900_000)), end: true }) })
    assert.deepEqual(await collect(pages.map((text) => text.length)), Array(6).fill(900_000))
  })

  test("a program stops while a read waits", async () => {
    const stop = new AbortController()
    const read = async ({ signal }: hf.PageRequest) => {
      stop.abort()
      await once(signal, "abort")
      return { values: [] }
    }
    await assert.rejects(run(hf.fromCursor({ read }).print(), {}, { signal: stop.signal }), { reason: "STOPPED" })
  })

  test("a batch comes again after an error and after a timeout", async () => {
    const seen: unknown[][] = []
    const f = async ({ id, position, values, valueIds, signal }: hf.Committed<Date>) => {
      seen.push([values, id, position, valueIds])
      if (seen.length === 1) throw new Error("the target is away")
      if (seen.length === 2) await once(signal, "abort")
    }
    await run(hf.fromValues([new Date(1)]).forEachCommitted(f, { timeout: 300 }))
    assert.deepEqual(seen.slice(1, 3), [seen[0], seen[0]])
    assert.deepEqual(seen[0]?.[0], [new Date(1)])
    assert.equal(typeof seen[0]?.[2], "bigint") // after a recovery, positions are above 2^54
  })

  test("a rejected value stops the sink", async () => {
    const sink = hf.fromValues(["a"]).forEachCommitted((batch) => batch.reject(0, "too rude"))
    await assert.rejects(run(sink), { exitStatus: 78, message: /cannot write its output/ })
  })

  test("a release that stands by gets no batches of a watched directory", async () => {
    const [name, path, stop, got, log] = [
      unique(),
      directory("first\n"),
      new AbortController(),
      new Map<string, string>(),
      [] as string[],
    ]
    const start = (release: string) => {
      const texts = hf.fromFiles({ path, format: hf.textLines(), watch: 20 })
      const sink = texts.forEachCommitted(({ values }) => values.map((text) => got.set(text, release)))
      const [env, info] = [{ ...process.env, HOLDFAST_RELEASE: release }, (text: string) => log.push(text)]
      return assert.rejects(run(sink, { name }, { env, signal: stop.signal, logger: { ...logger, info, warn: info } }), {
        reason: "STOPPED",
      })
    }
    const running = [start("old")]
    try {
      await until(() => got.has("first"))
      running.push(start("new"))
      await until(() => log.some((text) => /stand(s|ing) by/.test(text)))
      for (const text of "abcd") {
        writeFileSync(`${path}/.next`, `${text}\n`)
        renameSync(`${path}/.next`, `${path}/${text}`)
        await until(() => got.has(text))
        assert.equal(got.get(text), "new")
      }
    } finally {
      stop.abort()
      await Promise.all(running)
    }
  })

  const keyed = (numbers: hf.Stream<number>) => numbers.keyBy(() => "")
  const before = {
    "a source": (numbers: hf.Stream<number>) => numbers,
    keyBy: keyed,
    "a join": (numbers: hf.Stream<number>) =>
      keyed(numbers)
        .join(keyed(hf.fromValues([0], { uid: "table" })), { table: "newest" })
        .map(({ left }) => left),
  }
  for (const [name, f] of Object.entries(before)) {
    test(`slow calls after ${name} fill their capacity, and keep their order`, async () => {
      let [running, most] = [0, 0]
      const call = async (n: number) => {
        most = Math.max(most, ++running)
        await sleep(most < 8 ? 600 : n % 3) // too slow for batches to grow by their pace
        running--
        return n
      }
      assert.deepEqual(await collect(f(hf.fromValues(range(100))).mapAsync(call, { capacity: 8 })), range(100))
      assert.equal(most, 8)
    })
  }
})
