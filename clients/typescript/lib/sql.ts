// Queries in a program. The program only declares them, and the nodes plan and run them (rule S32).
import { type Change, changedRows } from "./changes.js"
import { refuse } from "./codecs.js"
import type { Codec } from "./columns.js"
import { type Properties, propertiesOf } from "./formats.js"
import { type Edge, placed, type Tap, Vertex } from "./graph.js"
import type { KafkaRecord } from "./kafka.js"
import type { OperatorOptions } from "./options.js"
import { printSinkRow } from "./rowjson.js"
import { type RowType, type UntypedRow, untypedRow } from "./rows.js"
import { Flow, Stream, valuesOf } from "./stream.js"

/** A stream as a table of a query. A stream that needs none of these options can be given as it is. */
export interface SqlInput {
  stream: Stream<unknown>
  /** The fields of the primary key, which changes need. With a key, a plain row replaces the earlier row of its key. */
  key?: string | string[]
  /** The field that equals the timestamp of each record, so that windows of that field close. */
  eventTime?: string
}

/** The options of {@link sql}. */
export interface SqlOptions<T> extends Pick<OperatorOptions, "uid" | "parallelism" | "maxParallelism"> {
  /** A `row()` with a field for each column, or `changesOf()` such a row. By default the result has untyped rows. */
  type?: Codec<T>
  /**
   * The columns that identify a row in the changes. By default they are the key of the sink that takes the changes, or else
   * columns that the query makes unique.
   */
  key?: string | string[]
}

/**
 * Runs a SELECT in PostgreSQL's SQL over named streams, and returns its result:
 * `sql("SELECT country, sum(cents) AS cents FROM orders GROUP BY 1", { orders }, { type: changesOf(Revenue) })`.
 *
 * Each input needs a `row()` type, or `changesOf()` one, from its source or from `as`. A field such as `customerId` is the column
 * `customer_id`. For the changes that come straight from `fromPostgres`, the query follows the table by itself, and keeps
 * transactions whole. Provisional values wait as in `final`. Plain rows need a result that only grows, or inputs that end. The
 * nodes plan and run the query, so a wrong query fails `run`, with its line and column. See docs/guides/sql-in-programs.md.
 */
export function sql<T = UntypedRow>(
  text: string,
  inputs: Record<string, Stream<unknown> | SqlInput>,
  options: SqlOptions<T> = {},
): Stream<T> {
  const { type = untypedRow as Codec<T>, key } = options
  const step = placed(options, "sql")
  const edges = Object.entries(inputs).map(([name, input]) => {
    const [properties, edges] = Declaration.of(name, input instanceof Stream ? { stream: input } : input)
    const builtIn = { name: "sql-input", properties: propertiesOf({ name }, properties) }
    return { from: new Vertex({ uid: `${step.uid}-from-${name}`, builtIn }, edges, false) }
  })
  const builtIn = { name: "sql", properties: propertiesOf({ text, key }, described(type)) }
  return new Stream([valuesOf(new Vertex({ ...step, builtIn }, edges), type)], type)
}

function described(type: Codec<unknown>) {
  const changed = changedRows(type)
  return { columns: (changed ?? (type as RowType<unknown>)).columns, changes: !!changed }
}

/** Reads the parts of a stream that only subclasses of Flow may see. */
class Declaration extends Flow<undefined, unknown> {
  /** Returns the properties and the edges of an input. */
  static of(name: string, { stream, key, eventTime }: SqlInput): [Properties, Edge[]] {
    if (!(stream instanceof Stream)) refuse(stream, `a stream without keys as the input "${name}"`)
    const { taps, codec } = stream as Flow<undefined, unknown> as Declaration
    const table = changedRows(codec) && followedTable(taps)
    if (table) return [table, []]
    if (!described(codec).columns)
      throw new TypeError(`the input "${name}" of a query needs a row type: use stream.as(row({ ... }))`)
    const edges = new Declaration(taps, codec).edges(0, (row, value) => {
      row.value = codec.encode(value)
    })
    return [{ ...described(codec), key, "event-time": eventTime }, edges]
  }
}

/** Returns the properties of an input whose values come straight from a PostgreSQL source. */
function followedTable([tap, ...others]: Tap<unknown>[]): Properties | undefined {
  const source = tap?.vertex.decodes?.step.connectorSource
  if (source?.connector !== "postgres" || others.length || tap?.functions.length) return undefined
  const login = Object.entries(source.properties ?? {}).map(([name, value]) => [`source.${name}`, value])
  return { table: source.paths?.join(", "), ...Object.fromEntries(login) }
}

/**
 * The serializer of `toKafka` that applies changes to a compacted topic. The record has the key of the change and the new row, both
 * as JSON. A delete becomes a tombstone.
 */
export function toUpsert<T>({ key, after }: Change<T>): KafkaRecord {
  return { key: key === null ? null : printSinkRow(key), value: after === null ? null : printSinkRow(after) }
}
