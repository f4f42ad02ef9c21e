import { execFileSync } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import { test } from "node:test"
import { fileURLToPath } from "node:url"

// What the examples take for granted.
const prelude = `import { converted, float64, fromKafka, integer, json, list, map, retry, type Stream, string, value } from "holdfast"
import { cached, csv, debezium, decimal, fromCursor, fromFiles, fromValues, int64, parquet, registry, row, timestamp } from "holdfast"
import { changesOf, fromPostgres, sql } from "holdfast"
import assert from "node:assert/strict"
import { TestRun } from "holdfast/testing"
declare const job: import("holdfast").Job
type Order = { number: string; customer: string; item: string; count: number }
declare const orders: Stream<Order>, payments: Stream<{ number: string }>, insert: (order: Order) => Promise<string>
declare const totals: Stream<{ customer: string }>, alerts: Stream<string>, bootstrapServers: string, url: string
declare const helpdesk: { list(cursor: string, limit: number): Promise<{ found: string[]; token: string }> }
declare const crm: { find(customer: string): Promise<{ name: string }> }
declare const pages: Stream<string>
declare class DatabaseError {}
`
const path = (name: string) => fileURLToPath(new URL(name, import.meta.url))

/** Returns the examples of a page, in a scope of their own. */
function examplesOf(page: string): string {
  const blocks = [...readFileSync(path(`../../../docs/${page}.md`), "utf8").matchAll(/^```ts\n(.*?)^```/gms)]
  if (blocks.length === 0) throw new Error(`${page}.md has no TypeScript examples`)
  return `{\n${blocks.map((block) => block[1]).join("")}}\n`
}

test("the examples of the manual compile", () => {
  const connectors = ["files", "formats", "postgres", "postgres-source", "own-connectors"]
  const guides = ["time", "failed-records", ...connectors, "observing", "testing-jobs", "sql-in-programs"]
  const pages = ["guides/state", ...guides.map((name) => `guides/${name}`), "reference/connectors"]
  writeFileSync(path("examples.ts"), prelude + pages.map(examplesOf).join(""))
  const flags = ["--ignoreConfig", "--noEmit", "--strict", "--skipLibCheck", "--module", "nodenext", "--types", "node"]
  execFileSync(path("../node_modules/.bin/tsc"), [...flags, path("examples.ts")], { stdio: ["ignore", 2, 2] })
})
