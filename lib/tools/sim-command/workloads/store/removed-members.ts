// Tracks which members were removed from the store, and which members have applied each removal.
//
// A removal is committed once a majority has logged it, but takes effect on each member only when that member applies
// it. Until then the removed member can still be elected. It then commits its own removal with the first entry of its
// term, and leaves. It must not be elected once it or a majority of the remaining voters has applied the removal,
// because it could not then get a majority.

import type { LogRecord } from '../../../../runtime/sim/index.js'

export class RemovedMembers {
  /** Maps each removed member to the members that have applied its removal. */
  readonly #appliedBy = new Map<string, Set<string>>()

  /** Returns the members whose removal at least one member has applied. */
  all(): IterableIterator<string> {
    return this.#appliedBy.keys()
  }

  handleLogRecord({ address, event, fields }: LogRecord): void {
    if (event !== 'membership changed') return
    const removed = fields.kind === 'remove' ? [String(fields.member)] : parseMemberList(fields.gone ?? '')
    for (const member of removed) {
      this.#appliedBy.getOrInsertComputed(member, () => new Set()).add(address)
    }
  }

  /**
   * Returns whether a removed member must no longer be elected, because it or a majority of the current voters has
   * applied the removal.
   */
  isBarredFromLeading(member: string, voters: readonly string[]): boolean {
    const appliers = this.#appliedBy.get(member)
    return (
      appliers !== undefined &&
      (appliers.has(member) || 2 * voters.filter(voter => appliers.has(voter)).length > voters.length)
    )
  }
}

/** Parses the space-separated member list of a log event. */
export const parseMemberList = (text: unknown): string[] =>
  String(text)
    .split(' ')
    .filter(name => name !== '')
