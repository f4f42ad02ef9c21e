import type { ConnectorSinkOptions, UpsertOptions } from "./connectors.js"
import { type FormatOptions, propertiesOf, rowProperties } from "./formats.js"
import type { OperatorOptions } from "./options.js"

/** Where and how a sink writes to PostgreSQL (docs/postgres.md). The nodes connect to the database. */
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
