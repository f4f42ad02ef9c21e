import type { Change, Changed } from "./changes.js"
import { type FormatOptions, propertiesOf, rowProperties } from "./formats.js"
import type { ConnectorSink } from "./generated/simple.js"
import type { OperatorOptions } from "./options.js"
import type { Row } from "./reply.js"
import { printSinkRow } from "./rowjson.js"
import { asObject } from "./rows.js"

type ColumnOf<T> = string & ([T] extends [Change<unknown>] ? keyof Changed<T> : keyof T)

/** Where and how a sink writes to PostgreSQL (docs/postgres.md). The nodes connect to the database. */
export interface PostgresSinkOptions<T> extends OperatorOptions, FormatOptions {
  /** `postgres://user@host:5432/database`, without a password. */
  url: string
  /** An existing table, as `table` or `schema.table`. */
  table: string
  /** Refers to a secret of the nodes: `${env:HOLDFAST_SECRET_NAME}` or `${file:NAME}`. */
  password?: string
  /** The columns of a unique index. With a key the sink upserts, and without one it inserts. */
  key?: ColumnOf<T> | ColumnOf<T>[]
  /** Chooses the values that delete the row with their key. */
  deletes?(value: T): boolean
  /** Whether each value is a {@link Change}. It is true by default for a sink with a key and the unmapped values of `debezium()`. */
  changelog?: boolean
}

export function postgresSink<T>(options: PostgresSinkOptions<T>, getsChanges: boolean): ConnectorSink {
  const { url, table, password, key, deletes, changelog = (getsChanges && !!key) || undefined } = options
  if (deletes && (!key?.length || changelog)) throw new TypeError("the option deletes needs a key, and rows instead of changes")
  const properties = propertiesOf({ url, password, key, changelog }, rowProperties(options))
  return { connector: "postgres", target: table, properties }
}

/** Returns the function that makes a record of a value: its row, or for a delete only its key. */
export function postgresRecord<T>({ key = [], deletes }: PostgresSinkOptions<T>): (row: Row, value: T) => undefined {
  const names = [key].flat() as string[]
  return (row, value) => {
    row.value = deletes?.(value) ? null : printSinkRow(value)
    if (row.value === null) row.key = printSinkRow(new Map(names.map((name) => [name, asObject(value)[name]])))
  }
}
