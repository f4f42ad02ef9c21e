// `final` and the implicit holds, for the test helper.
import { isWithdrawn, type Label, type Stamp, unstamped, type Wait } from "./testlabels.js"
import type { Item } from "./testwindows.js"

/** Holds provisional values until they are final, or until their longest wait has ended. */
export class Hold {
  #held: { item: Item; until: number }[] = []
  readonly #passed = new Set<Stamp>()

  constructor(
    private readonly wait: Wait,
    private readonly pass: (item: Item) => Promise<void>,
  ) {}

  async take(item: Item, dataTime: number, clock: number): Promise<void> {
    const waits = item.label?.stamp || this.#held.some((other) => this.#precedes(other.item, item))
    if (waits && item.time > dataTime) this.#held.push({ item, until: clock + this.wait.longest })
    else await this.pass({ ...item, label: unstamped(item.label) })
  }

  /** Passes on the values that need not wait any longer, in the order of time. */
  async release(dataTime: number, clock: number): Promise<void> {
    const held = this.#held.filter(({ item }) => !isWithdrawn(item)).sort((a, b) => a.item.time - b.item.time)
    const due = held.filter(({ item, until }) => item.time <= dataTime || until <= clock || this.#isRequested(item))
    const released = held.filter((one) => due.some((other) => one === other || this.#precedes(one.item, other.item)))
    this.#held = held.filter((one) => !released.includes(one))
    for (const { item } of released) {
      const stamp = item.label?.stamp
      if (stamp) this.#passed.add(stamp)
      await this.pass({ ...item, label: this.#labelOf(item) })
    }
  }

  #labelOf(item: Item): Label | undefined {
    if (this.#isRequested(item)) return this.wait.counted ? undefined : unstamped(item.label)
    return item.label?.stamp ? { revision: this.#hasChanged(item.label.stamp) } : item.label
  }

  #precedes(a: Item, b: Item): boolean {
    return this.wait.keyed && a.time <= b.time && !isWithdrawn(a) && !!a.key?.equals(b.key as Buffer)
  }

  #isRequested({ label }: Item): boolean {
    return this.wait.implicit && !!label?.stamp?.requested
  }

  #hasChanged(stamp: Stamp): boolean {
    return stamp.replaces.some((old) => this.#passed.has(old) || this.#hasChanged(old))
  }
}
