import { instant, refuse, string } from "./codecs.js"
import { type Encoded, pack, pairs, toBuffer, unpack } from "./columns.js"
import type { DeepPartial, KafkaSink, KafkaSource, Offsets } from "./generated/simple.js"
import type { Instance } from "./instance.js"
import type { KafkaOptions, KafkaSinkOptions } from "./options.js"
import type { Row } from "./reply.js"

/** A position in each partition: its start or end, the group's offsets, a time, or explicit offsets. */
export type KafkaOffsets = "earliest" | "latest" | "committed" | Date | { topic: string; partition: number; offset: bigint }[]

/** What a source reads. */
export interface KafkaSourceOptions extends KafkaOptions {
  /** Topic names, or an RE2 pattern that must match the whole name. */
  topics: string | string[] | { pattern: string }
  groupId?: string
  /**
   * Where a job without a checkpoint starts reading. The default is the group's offsets. Without those, `auto.offset.reset`
   * applies, which defaults to the start, or to the end in a job without checkpoints. The source of a table starts at the
   * earliest offsets.
   */
  start?: KafkaOffsets
  /** Where the source stops reading. Setting it makes the source bounded. */
  stop?: KafkaOffsets
}

/** A record read from Kafka. A null value marks a deleted row. */
export interface KafkaMessage {
  value: Buffer | null
  key: Buffer | null
  headers: [name: string, value: Buffer | null][]
  /** In ms since 1970. */
  timestamp: number
  topic: string
  partition: number
  offset: bigint
}

/** A record to write. If it has no partition, its key determines the partition. */
export interface KafkaRecord {
  value: Encoded | null
  key?: Encoded | null
  headers?: [name: string, value: Encoded | null][]
  timestamp?: number | Date
  topic?: string
  partition?: number
}

const MODES = { earliest: "earliest-offset", latest: "latest-offset", committed: "group-offsets" }

function offsets(place?: KafkaOffsets): DeepPartial<Offsets> | undefined {
  if (place instanceof Date) return { mode: "timestamp", timestamp: instant(place) }
  if (Array.isArray(place)) return { mode: "specific-offsets", offsets: place }
  return place === undefined
    ? undefined
    : { mode: MODES[place] ?? refuse(place, "earliest, latest, committed, a Date or offsets") }
}

export function kafkaSource(options: KafkaSourceOptions, whole: boolean): DeepPartial<KafkaSource> {
  const { topics, groupId, bootstrapServers } = options
  return {
    ...(typeof topics === "object" && "pattern" in topics ? { topicPattern: topics.pattern } : { topics: [topics].flat() }),
    properties: { ...options.properties, "bootstrap.servers": bootstrapServers, ...(groupId && { "group.id": groupId }) },
    start: offsets(options.start),
    stop: offsets(options.stop),
    ...{ withKeys: whole, withHeaders: whole, withPositions: whole, withTimestamps: whole },
  }
}

export function kafkaSink({ topics, guarantee, properties, bootstrapServers }: KafkaSinkOptions): DeepPartial<KafkaSink> {
  return { topics: [topics].flat(), guarantee, properties: { ...properties, "bootstrap.servers": bootstrapServers } }
}

export function message({ cells, records, row }: Instance): KafkaMessage {
  return {
    value: cells.values.bytes(row),
    key: cells.keys.bytes(row),
    headers: pairs(unpack<Buffer | null>(cells.headers.bytes(row))).map(([name, value]) => [String(name), value]),
    timestamp: Number(records.timestamps[row] ?? 0),
    topic: cells.topics.read(string, row),
    partition: records.partitions[row] ?? 0,
    offset: records.offsets[row] ?? 0n,
  }
}

/** Bytes are copied, since a function may reuse its buffer for the next record. */
const part = (data: Encoded | null) =>
  data === null ? null : data instanceof Uint8Array ? Buffer.from(data) : string.encode(data)

export function fill(row: Row, record: KafkaRecord | Encoded): void {
  const {
    value,
    key = null,
    headers,
    timestamp,
    topic,
    partition,
  }: KafkaRecord = typeof record === "string" || record instanceof Uint8Array ? { value: record } : record
  if (partition !== undefined && partition !== (partition & 0x7fffffff)) refuse(partition, "a partition")
  Object.assign(row, { value: part(value), key: part(key), topic, partition })
  if (headers) row.headers = pack(headers.flat().map((data) => (data === null ? null : toBuffer(data))))
  if (timestamp !== undefined) row.timestamp = instant(timestamp)
}
