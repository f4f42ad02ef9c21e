import { resolve, sep } from "node:path"
import { fileURLToPath } from "node:url"
import { refuse } from "./codecs.js"
import type { ConnectorSourceOptions } from "./connectors.js"
import { interval, type Properties, propertiesOf, type SourceFormat } from "./formats.js"
import type { ConnectorSink } from "./generated/simple.js"
import type { FileSinkOptions, OperatorOptions, Path } from "./options.js"

/** Which files a source reads (docs/guides/files.md). */
export interface FileSourceOptions<T> extends OperatorOptions {
  /** Files, directories, or patterns such as `data/*.csv`. */
  path: Path | Path[]
  format: SourceFormat<T>
  /**
   * How often to look for new files, in ms or as a string such as `"10 s"`. By default, the source ends after reading all files.
   */
  watch?: number | string
  properties?: Properties
}

/** Returns the absolute URL of a path. The nodes expect the URL unescaped. */
function location(path: Path): string {
  if (path instanceof URL) return location(path.protocol === "file:" ? fileURLToPath(path) : decodeURIComponent(path.href))
  if (!path) refuse(path, "a path")
  return path.includes("://") ? path : `file://${resolve(path).replaceAll(sep, "/")}`
}

const ofFormat = (format: { properties: Properties }) =>
  format?.properties ?? refuse(format, "a format of files: use csv(), jsonLines(), parquet(), avro() or textLines()")

export function fileSource<T>(options: FileSourceOptions<T>): ConnectorSourceOptions<T> {
  const own = { "source.monitor-interval": interval(options.watch) }
  const properties = propertiesOf(ofFormat(options.format), own, options.properties)
  return { ...options, connector: "filesystem", path: [options.path].flat().map(location), properties }
}

export function fileSink({ path, format, partitionBy, rollover, fileSize, properties }: FileSinkOptions<never>): ConnectorSink {
  const own = {
    "partition-by": partitionBy,
    "sink.rolling-policy.rollover-interval": interval(rollover),
    "sink.rolling-policy.file-size": fileSize,
  }
  return { connector: "filesystem", target: location(path), properties: propertiesOf(ofFormat(format), own, properties) }
}
