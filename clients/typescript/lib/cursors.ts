// Sources that the program reads (rule S24).
import { duration, refuse, string } from "./codecs.js"
import type { Codec } from "./columns.js"
import { Answer, type Poll } from "./generated/simple.js"
import type { Work } from "./instance.js"
import { UnreadableRow } from "./policies.js"

/** Requests the values of a split that follow a cursor. */
export interface PageRequest {
  split: string
  /** The split's latest cursor; initially empty. */
  cursor: string
  /** The number of values that the job asks for. A page may contain more. */
  limit: number
  /** Aborts when the program ends or loses its node. */
  signal: AbortSignal
}

/** A page of values from a source. A checkpoint includes either all of the values and the cursor, or neither. */
export interface Page<T> {
  values: Iterable<T>
  /** The position after these values, at most 2 KiB long. Only an empty or last page may leave it unchanged. */
  cursor?: string
  /** Marks the end of the split, which is then never read again. */
  end?: boolean
  /** The delay before the split is read again, in ms. The default is one second after an empty page, and no delay otherwise. */
  wait?: number
}

/** A custom source. It is exactly-once if reading from a cursor again returns the values that follow that cursor. */
export interface CursorSource<T> {
  /** Returns the next page. An error restarts the job from its last checkpoint. */
  read(request: PageRequest): Page<T> | Promise<Page<T>>
  /** Returns the names of up to 1,000 splits, each with its own cursor. By default there is one split. */
  splits?(): string[] | Promise<string[]>
  /** How often to call `splits` again, in ms. If it is set, the source never ends. */
  discoveryInterval?: number
}

const REPEATS =
  "the page has values but no new cursor, so it would be read again for ever; " +
  "return the cursor after these values, or set end on the last page"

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
      const repeats = !page.end && (!page.cursor || page.cursor === cursor.toString())
      for (const value of page.values) {
        if (repeats) throw new UnreadableRow(REPEATS)
        reply.put(0, { cause: 0, value: codec.encode(value) })
      }
      const polled = { cursor: Buffer.from(string.encode(page.cursor ?? "")), end: !!page.end, waitMs: duration(page.wait) }
      return reply.finish([]).map((part) => ({
        ...part,
        outputs: part.outputs.map((output) => ({ ...output, causes: [] })),
        polled: part.more ? undefined : polled,
      }))
    },
  }
}
