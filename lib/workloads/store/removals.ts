// Tracks which members were removed from the store, and which members have applied each removal.
//
// A removal is committed once a majority has logged it, but takes effect on each member only when that member applies
// it. Until then the removed member can still be elected. It then commits its own removal with the first entry of its
// term, and leaves. It must not be elected once it or the remaining members have applied the removal, because it could
// not then get a majority.

import type { LogRecord } from '../../runtime/sim/index.js'

export class Removals {
  readonly #appliedBy = new Map<string, Set<string>>() // Maps each removed member to the members that have applied its removal.

  /** Returns the members whose removal at least one member has applied. */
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

  /**
   * Returns whether a removed member must no longer be elected, because it or a majority of the current voters has
   * applied the removal.
   */
  isOver(member: string, voters: readonly string[]): boolean {
    const by = this.#appliedBy.get(member)
    return by !== undefined && (by.has(member) || 2 * voters.filter(voter => by.has(voter)).length > voters.length)
  }
}

/** Parses the space-separated member list of a log event. */
export const listOf = (text: unknown): string[] =>
  String(text)
    .split(' ')
    .filter(name => name !== '')
