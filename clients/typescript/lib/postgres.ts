import type { ConnectorSinkOptions, ConnectorSourceOptions, UpsertOptions } from "./connectors.js"
import { type FormatOptions, type Properties, propertiesOf, rowProperties } from "./formats.js"
import type { OperatorOptions } from "./options.js"
import type { RowType } from "./rows.js"

/** Which tables a source reads from PostgreSQL (docs/guides/postgres-source.md). The nodes connect to the database. */
export interface PostgresSourceOptions<T> extends OperatorOptions {
  /** `postgres://user@host:5432/database`, without a password. */
  url: string
  /** One or more tables, each as `table` or `schema.table`. */
  table: string | string[]
  /** A reference to a secret on the nodes: `${env:HOLDFAST_SECRET_NAME}` or `${file:NAME}`. */
  password?: string
  /** The row type. Without it, rows are untyped and have all columns. */
  type?: RowType<T>
  /** Makes the source read its tables and end. It then needs no replication slot. */
  once?: boolean
  /** The time zone for timestamps that have none, such as `Europe/Berlin`. */
  timeZone?: string
  properties?: Properties
}

export function postgresSource<T>(options: PostgresSourceOptions<T>, inserts?: boolean): ConnectorSourceOptions<T> {
  const { url, table, password, once, timeZone } = options
  const mode = { "scan.startup.mode": once ? "snapshot" : undefined, emit: inserts ? "inserts" : undefined }
  const properties = propertiesOf({ url, password, "time-zone": timeZone }, mode, options.properties)
  return { ...options, connector: "postgres", path: table, properties }
}

/** Where and how a sink writes to PostgreSQL (docs/guides/postgres.md). The nodes connect to the database. */
export interface PostgresSinkOptions<T> extends OperatorOptions, FormatOptions, UpsertOptions<T> {
  /** `postgres://user@host:5432/database`, without a password. */
  url: string
  /** An existing table, as `table` or `schema.table`. */
  table: string
  /** A reference to a secret on the nodes: `${env:HOLDFAST_SECRET_NAME}` or `${file:NAME}`. */
  password?: string
}

export function postgresSink<T>(options: PostgresSinkOptions<T>): ConnectorSinkOptions<T> {
  const { url, table, password } = options
  return { ...options, connector: "postgres", target: table, properties: propertiesOf({ url, password }, rowProperties(options)) }
}
