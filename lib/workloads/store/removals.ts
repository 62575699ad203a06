// Tracks which members were removed from the store, and which members have applied each removal.
//
// A removal is decided once a majority has logged it, but takes effect where it is applied. So members that have not applied it may still
// elect the removed member, which then commits its own removal with the first entry of its term and leaves. It must not be elected once it
// or the remaining members have applied the removal, because it could not then get a majority.

import type { LogRecord } from '../../runtime/sim/index.js'

export class Removals {
  readonly #appliedBy = new Map<string, Set<string>>() // By who was removed.

  /** Removed, for whoever says so first. */
  all(): IterableIterator<string> {
    return this.#appliedBy.keys()
  }

  heard({ address, event, fields }: LogRecord): void {
    if (event !== 'membership changed') return
    const gone = fields.kind === 'remove' ? [String(fields.member)] : listOf(fields.gone ?? '')
    for (const member of gone) {
      const by = this.#appliedBy.get(member)
      if (by === undefined) this.#appliedBy.set(member, new Set([address]))
      else by.add(address)
    }
  }

  /** Whether it was removed and must not lead any more: it knows, or a majority of the voters of now does. */
  isOver(member: string, voters: readonly string[]): boolean {
    const by = this.#appliedBy.get(member)
    return by !== undefined && (by.has(member) || 2 * voters.filter(voter => by.has(voter)).length > voters.length)
  }
}

/** As members write lists of members in what they say of themselves. */
export const listOf = (text: unknown): string[] =>
  String(text)
    .split(' ')
    .filter(name => name !== '')
