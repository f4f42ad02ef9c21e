// Sources that the program reads (rule S24).
import { duration, refuse, string } from "./codecs.js"
import type { Codec } from "./columns.js"
import { Answer, type Poll } from "./generated/simple.js"
import type { Work } from "./instance.js"

/** Asks for the values of a split that follow a cursor. */
export interface PageRequest {
  split: string
  /** The newest cursor of the split, which is empty at first. */
  cursor: string
  /** How many values the job would like. A page may have more. */
  limit: number
  /** Aborts when the program ends or loses its node. */
  signal: AbortSignal
}

/** Values of a source. A checkpoint has all of them and the cursor, or neither. */
export interface Page<T> {
  values: Iterable<T>
  /** Where to continue after these values, in at most 2 KiB. Without it, the cursor stays where it was. */
  cursor?: string
  /** The split has no further values, and is never read again. */
  end?: boolean
  /** The pause before the split is read again, in ms. By default only an empty page has a pause, of one second. */
  wait?: number
}

/** A source of your own. It is exactly-once if reading from a cursor again returns what follows that cursor. */
export interface CursorSource<T> {
  /** Returns the next page. An error restarts the job from its last checkpoint. */
  read(request: PageRequest): Page<T> | Promise<Page<T>>
  /** Names up to 1,000 parts, each with its own cursor. By default there is one. */
  splits?(): string[] | Promise<string[]>
  /** How often to call `splits` again, in ms. With it, the source never ends. */
  discoveryInterval?: number
}

export function cursorWork<T>(source: CursorSource<T>, codec: Codec<T>): Work {
  return {
    async splits({ call }) {
      const names = source.splits ? await source.splits() : ["all"]
      return [Answer.fromPartial({ id: call.id, splits: names.map((name) => String(string.encode(name))) })]
    },
    async poll({ call, reply, signal }) {
      const { split, cursor, limit } = call.poll as Poll
      const page = await source.read({ split, cursor: cursor.toString(), limit, signal })
      if (typeof page?.values !== "object") refuse(page, "a page: read must return { values, cursor }")
      for (const value of page.values) reply.put(0, { cause: 0, value: codec.encode(value) })
      const polled = { cursor: Buffer.from(string.encode(page.cursor ?? "")), end: !!page.end, waitMs: duration(page.wait) }
      return reply.finish([]).map((part) => ({
        ...part,
        outputs: part.outputs.map((output) => ({ ...output, causes: [] })),
        polled: part.more ? undefined : polled,
      }))
    },
  }
}
