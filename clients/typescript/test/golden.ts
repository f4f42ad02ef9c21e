// The golden rows of clients/conformance/rows.json, and their type.
import { readFileSync } from "node:fs"
import * as hf from "holdfast"

const { array, decimal, integer, nullable, sqlType, string } = hf
const file = readFileSync(new URL("../../conformance/rows.json", import.meta.url), "utf8")

/** Each row as it is written in the file, because JSON.parse would round its integers. */
export const goldenLines: string[] = file.match(/\{"id".*\}/g) ?? []

export const Golden = hf.row({
  id: sqlType("INT", integer),
  flag: nullable(hf.boolean),
  tiny: nullable(sqlType("TINYINT", integer)),
  small: nullable(sqlType("SMALLINT", integer)),
  medium: nullable(integer),
  big: nullable(hf.int64),
  single: nullable(sqlType("FLOAT", hf.float64)),
  wide: nullable(hf.float64),
  price: nullable(sqlType("DECIMAL(9, 2)", decimal)),
  amount: nullable(sqlType("DECIMAL(18, 0)", decimal)),
  huge: sqlType("DECIMAL(38, 10)", nullable(decimal)),
  name: nullable(string),
  data: nullable(hf.bytes),
  uuid: nullable(hf.uuid),
  day: nullable(hf.localDate),
  clock: nullable(hf.localTime),
  local: nullable(hf.localTimestamp),
  instant: nullable(sqlType("TIMESTAMP_LTZ(3)", hf.timestamp)),
  tags: nullable(array(nullable(string))),
  counts: nullable(hf.record(nullable(integer))),
  nested: nullable(hf.row({ city: nullable(string), grid: nullable(array(nullable(array(nullable(integer))))) })),
})

/** Parses a golden row without the client's help, and keeps the digits of its BIGINT. */
export const comparable = (line: string): unknown =>
  JSON.parse(line.replace(/"big": ?(-?\d+)/, '"big":["$1"]').replace(".000Z", "Z"))
