// The generic source and sink for the nodes' connectors. The typed options for files and PostgreSQL are built on this source and
// sink.
import type { Change, Changed } from "./changes.js"
import { type Properties, propertiesOf } from "./formats.js"
import type { ConnectorSink } from "./generated/simple.js"
import { fold } from "./names.js"
import type { OperatorOptions } from "./options.js"
import type { Row } from "./reply.js"
import { printSinkRow } from "./rowjson.js"
import { asObject, type RowType } from "./rows.js"

/**
 * The options of a source that uses a connector on the nodes. The nodes validate the name and the properties when the job starts.
 */
export interface ConnectorSourceOptions<T> extends OperatorOptions {
  connector: string
  /** The meaning of a path depends on the connector; for example, a URL or a table. */
  path: string | string[]
  /** The row type. Without it, rows are untyped. */
  type?: RowType<T>
  properties?: Properties
}

type ColumnOf<T> = string & ([T] extends [Change<unknown>] ? keyof Changed<T> : keyof T)

/** The options of a sink whose connector can upsert. */
export interface UpsertOptions<T> {
  /** The columns that identify a row, as a unique index does. With a key the sink upserts, and without one it inserts. */
  key?: ColumnOf<T> | ColumnOf<T>[]
  /** Reports whether a value is a delete. For such a value, the row with the same key is deleted. */
  deletes?(value: T): boolean
  /** Whether each value is a {@link Change}. It is true by default for a sink with a key and the unmapped changes of a source. */
  changelog?: boolean
}

/**
 * The options of a sink that uses a connector on the nodes. The nodes validate the name and the properties when the job starts.
 */
export interface ConnectorSinkOptions<T> extends OperatorOptions, UpsertOptions<T> {
  connector: string
  /** The meaning of a target depends on the connector; for example, a URL or a table. */
  target: string
  properties?: Properties
}

export function connectorSink<T>(options: ConnectorSinkOptions<T>, getsChanges: boolean): ConnectorSink {
  const { connector, target, key, deletes, changelog = (getsChanges && !!key) || undefined } = options
  if (deletes && (!key?.length || changelog))
    throw new TypeError("the option deletes needs a key, and a sink that takes rows instead of changes")
  return { connector, target, properties: propertiesOf({ key, changelog }, options.properties) }
}

/** Returns the function that converts a value to a record: the whole row, or only the key for a delete. */
export function connectorRecord<T>(options: UpsertOptions<T>, getsChanges: boolean): (row: Row, value: T) => undefined {
  const { key = [], deletes, changelog = getsChanges } = options
  const names = [key].flat() as string[]
  return (row, value) => {
    if (changelog) checkLogged(value as Change<object>, names)
    row.value = deletes?.(value) ? null : printSinkRow(value)
    if (row.value === null) row.key = printSinkRow(new Map(names.map((name) => [name, asObject(value)[name]])))
  }
}

/**
 * Fails an update without a former row, if it may have moved its row to another key of the sink. If the row does not have the
 * update's own key, the program has converted that key.
 */
function checkLogged({ op, key, before, after }: Change<object>, sinkKey: string[]): void {
  if (op !== "u" || before || !key || sinkKey.every((name) => name in key)) return
  const [own, columns] = [Object.keys(key).map(fold), Object.keys(after).map(fold)]
  const lacking = sinkKey.find((name) => !own.includes(fold(name)))
  if (lacking && own.every((name) => columns.includes(name))) {
    throw new Error(
      `the update has no former value for the column ${lacking} of the sink's key, so it could leave the old row behind; ` +
        "use the source table's key, or give that table REPLICA IDENTITY FULL and start from scratch",
    )
  }
}
