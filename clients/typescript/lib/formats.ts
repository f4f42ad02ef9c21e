// A format consists of a set of properties and a row type. The nodes validate the properties. docs/guides/formats.md describes
// the formats.
import { type Change, changeCodec } from "./changes.js"
import { duration, refuse, string } from "./codecs.js"
import type { Codec } from "./columns.js"
import { printSinkRow } from "./rowjson.js"
import { fieldOf, type RowType, type UntypedRow, untypedRow } from "./rows.js"

/** Properties from docs/reference/connector-properties.md. They override the typed options. */
export type Properties = Record<string, string | number | boolean | readonly string[] | undefined>

/** A format in which a source reads values of type `T`. */
export interface SourceFormat<T> {
  readonly properties: Record<string, string>
  readonly codec: Codec<T>
}

/** A format in which a sink writes values of type `T`. */
export interface SinkFormat<T> {
  readonly properties: Record<string, string>
  /** Converts a value to a row, which the nodes then encode. */
  readonly toRow: (value: T) => string
}

/** A row format, for sources and sinks. Without a row type, a sink accepts any object. */
export interface Format<T> extends SourceFormat<T>, SinkFormat<string extends keyof T ? object : T> {
  readonly codec: RowType<T>
}

/** The options common to all row formats. */
export interface FormatOptions {
  /** The time zone for times that have no offset, such as `Europe/Berlin`. */
  timeZone?: string
  /** Whether a field that has no column stops a sink (the default) or is dropped. */
  unknownFields?: "fail" | "ignore"
  properties?: Properties
}

/** The options common to all text files. */
export interface TextOptions {
  /** The character encoding for a source, such as `windows-1252`. UTF-8, and UTF-16 with a byte order mark, need no option. */
  encoding?: string
  /** The compression for a sink. A source detects compressed files automatically. */
  compression?: "none" | "gzip" | "zstd"
  properties?: Properties
}

/** The CSV options. A source detects the delimiter and the number and date formats if they are unambiguous. */
export interface CsvOptions extends FormatOptions, TextOptions {
  delimiter?: string
  /** Whether a header line names the columns; true by default. */
  header?: boolean
  decimalSeparator?: "." | ","
  /** How a source interprets a date such as 01/02/2026. */
  dateOrder?: "DMY" | "MDY" | "YMD"
  /** Escapes text that a spreadsheet would otherwise run as a formula. It applies to sinks. */
  escapeFormulas?: boolean
}

/** The Parquet options. */
export interface ParquetOptions extends FormatOptions {
  /** The compression for a sink; `snappy` by default. */
  compression?: "snappy" | "zstd" | "gzip" | "uncompressed"
}

/** The Schema Registry options. `password` and `token` refer to secrets on the nodes: `${env:HOLDFAST_SECRET_NAME}`. */
export interface RegistryOptions extends FormatOptions {
  user?: string
  password?: string
  token?: string
  /** The subject for a sink; `TOPIC-value` by default. */
  subject?: string
  /**
   * A source reads Avro data with this as the reader's schema. A sink writes with this schema instead of the subject's latest.
   */
  schema?: string | object
  /** Lets a sink register `schema`. */
  autoRegister?: boolean
}

/** Merges properties, converting values to strings and skipping undefined ones. */
export function propertiesOf(...all: (Properties | undefined)[]): Record<string, string> {
  const given = all.flatMap((some) => Object.entries(some ?? {})).filter(([, value]) => value !== undefined)
  return Object.fromEntries(given.map(([name, value]) => [name, String(value)]))
}

/** Converts a number of ms, or a string such as `"5 min"`, to a property value. */
export const interval = (time?: number | string) => (typeof time === "number" ? `${duration(time)} ms` : time)

export const rowProperties = ({ timeZone, unknownFields, properties }: FormatOptions): Properties => ({
  "time-zone": timeZone,
  "unknown-fields": unknownFields,
  ...properties,
})

/** A row type, or columns in Flink SQL notation. In the second case the rows are untyped. */
type Columns<T> = RowType<T> | string

function rowFormat<T>(type: RowType<T> | undefined, own: Properties, options: FormatOptions = {}): Format<T> {
  if (type && !type.partial) refuse(type, "a row type: pass row({ ... }) or undefined before the options of a format")
  return { properties: propertiesOf(own, rowProperties(options)), codec: type ?? (untypedRow as RowType<T>), toRow: printSinkRow }
}

function fileFormat<T>(columns: Columns<T> | undefined, own: Properties, options: FormatOptions): Format<T> {
  if (typeof columns === "string") return rowFormat(undefined, { ...own, columns }, options)
  return rowFormat(columns, { ...own, columns: columns?.columns }, options)
}

/** CSV files. Without columns, a source reads each field as text, and a sink takes its header from the first row. */
export function csv<T = UntypedRow>(columns?: Columns<T>, options: CsvOptions = {}): Format<NoInfer<T>> {
  const own = {
    format: "csv",
    encoding: options.encoding,
    compression: options.compression,
    "csv.field-delimiter": options.delimiter?.replace("\t", "\\t"),
    "csv.header": options.header,
    "csv.escape-formulas": options.escapeFormulas,
    "decimal-separator": options.decimalSeparator,
    "date-order": options.dateOrder,
  }
  return fileFormat(columns, own, options)
}

/** Files with a JSON object on each line. */
export function jsonLines<T = UntypedRow>(columns?: Columns<T>, options: FormatOptions & TextOptions = {}): Format<NoInfer<T>> {
  return fileFormat(columns, { format: "json", encoding: options.encoding, compression: options.compression }, options)
}

/** Parquet files. A sink needs columns, and a precision for each decimal. */
export function parquet<T = UntypedRow>(columns?: Columns<T>, options: ParquetOptions = {}): Format<NoInfer<T>> {
  return fileFormat(columns, { format: "parquet", "parquet.compression": options.compression }, options)
}

/** Avro's container files, which only sources read. For Kafka, use {@link registry}. */
export function avro<T = UntypedRow>(columns?: Columns<T>, options: FormatOptions = {}): SourceFormat<NoInfer<T>> {
  return fileFormat(columns, { format: "avro" }, options)
}

/** Files in which each line is a string. */
export function textLines({ encoding, compression, properties }: TextOptions = {}): SourceFormat<string> & SinkFormat<string> {
  return {
    properties: propertiesOf({ format: "text", encoding, compression }, properties),
    codec: fieldOf(string),
    toRow: printSinkRow,
  }
}

/** Kafka records whose Avro, Protobuf or JSON schema is in a Schema Registry. */
export function registry<T = UntypedRow>(url: string, type?: RowType<T>, options: RegistryOptions = {}): Format<NoInfer<T>> {
  const own = {
    format: "registry",
    "registry.url": url,
    "registry.user": options.user,
    "registry.password": options.password,
    "registry.token": options.token,
    "registry.subject": options.subject,
    "registry.schema": typeof options.schema === "object" ? JSON.stringify(options.schema) : options.schema,
    "registry.auto-register": options.autoRegister,
  }
  return rowFormat(type, own, options)
}

/** Debezium's change events in Kafka: `debezium(User)` for JSON, or `debezium(registry(url, User))`. */
export function debezium<T = UntypedRow>(of?: RowType<T> | Format<T>): SourceFormat<Change<NoInfer<T>>> {
  const { properties, codec } = of && "codec" in of ? of : rowFormat(of, { format: "json" })
  return { properties: { ...properties, format: `debezium-${properties.format}` }, codec: changeCodec(codec) }
}
