// The column of TypeScript in docs/reference/languages.md. The other clients check their columns in tests of the same name.
import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { test } from "node:test"
import * as hf from "holdfast"
import { TestRun } from "holdfast/testing"

const kafka = { bootstrapServers: "unused", topics: "topic" }
const words = () => hf.fromKafka(kafka).keyBy(String)
const jobOf = <T>(stream: hf.Stream<T>) => stream.toKafka(kafka).job({ name: "test" })
const yesNo = (has: unknown) => (has ? "yes" : "no")

/** Reports whether an export, or a method of a stream or a map state's declaration, matches the pattern. */
function declares(pattern: RegExp): boolean {
  const members = (of: object | null): string[] =>
    of ? [...Object.getOwnPropertyNames(of), ...members(Object.getPrototypeOf(of))] : []
  return [hf, words(), hf.fromKafka(kafka), hf.map(hf.string, hf.string)].flatMap(members).some((name) => pattern.test(name))
}

async function runs(job: hf.Job, value: string | null): Promise<boolean> {
  const run = await TestRun.start(job)
  return run.send([{ value }]).then(
    () => true,
    () => false,
  )
}

test("the table of languages is true", async () => {
  const top = words().window({ size: 1, onRecordError: kafka }).top(1, hf.ascending(String))
  const ranking = jobOf(top).plan.steps.find((step) => step.builtIn)
  const keeper = jobOf(words().process({ all: hf.list(hf.string) }, String)).plan.steps.find((step) => step.uid === "process")
  const late = { window: { size: 1 }, late: hf.sideOutput<string>() }
  const keyed = words()
  const joined = jobOf(keyed.join(keyed, late).side(late.late)).plan.steps
  const format = hf.registry("http://unused")
  const formatted = hf.fromKafka({ ...kafka, format }).toKafka({ ...kafka, format, guarantee: "at-least-once" })
  const [source, , sink] = formatted.job({ name: "test" }).plan.steps
  const cells = {
    "60 MiB": keeper?.function?.readsOnDemand ? "only by entry" : "no",
    migrations: yesNo(declares(/^converted$/)),
    savepoints: yesNo(declares(/savepoint/i)),
    "batch of records": yesNo(declares(/batch/i)),
    "`Through`": yesNo(declares(/through/i)),
    "late values of a join": yesNo(joined.some((step) => step.inputs.some((input) => joined[input.step]?.join && input.output))),
    "without a cluster": yesNo(await runs(jobOf(words().distinct({ ttl: 1 })), "a")),
    "inside `top`": yesNo(ranking?.onError?.deadLetters),
    "generated records": yesNo(declares(/datagen|generat/i)),
    "files of the program": yesNo(!source?.kafkaSource),
    "at-least-once": yesNo(sink?.kafkaSink?.properties.format && sink.kafkaSink.guarantee === "at-least-once"),
    "`Prefetch`": yesNo(declares(/prefetch/i)),
    "Avro in the program": yesNo(!source?.kafkaSource?.properties.format),
    "before they are sent": yesNo(declares(/combin/i)),
  }
  const page = readFileSync(new URL("../../../docs/reference/languages.md", import.meta.url), "utf8")
  const lines = page.split("| feature | Go |")[1]?.split("\n\n")[0]?.split("\n").slice(2) ?? []
  const rows = lines.map((line) => line.split(" | "))
  const said = rows.map(([feature = "", ...row]) => [
    Object.keys(cells).find((words) => feature.includes(words)) ?? feature,
    row[3],
  ])
  assert.deepEqual(Object.fromEntries(said), cells)
})
