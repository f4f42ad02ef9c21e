import { execFileSync } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import { test } from "node:test"
import { fileURLToPath } from "node:url"

// What the examples take for granted.
const prelude = `import { converted, float64, fromKafka, integer, json, list, map, retry, type Stream, string, value } from "holdfast"
type Order = { number: string; customer: string; item: string; count: number }
declare const orders: Stream<Order>, payments: Stream<{ number: string }>, insert: (order: Order) => Promise<string>
declare class DatabaseError {}
`
const path = (name: string) => fileURLToPath(new URL(name, import.meta.url))

test("the examples of the manual compile", () => {
  const pages = ["state", "time", "failed-records"].map((page) => readFileSync(path(`../../../docs/${page}.md`), "utf8"))
  const examples = [...pages.join("").matchAll(/^```ts\n(.*?)^```/gms)].map((block) => block[1])
  if (examples.length === 0) throw new Error("the pages have no TypeScript examples")
  writeFileSync(path("examples.ts"), prelude + examples.join(""))
  const flags = ["--ignoreConfig", "--noEmit", "--strict", "--skipLibCheck", "--module", "nodenext", "--types", "node"]
  execFileSync(path("../node_modules/.bin/tsc"), [...flags, path("examples.ts")], { stdio: ["ignore", 2, 2] })
})
