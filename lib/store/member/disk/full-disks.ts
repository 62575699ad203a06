// Tracks which members have reported a full disk to the leader. Clients see these as NOSPACE alarms. They are not
// stored in the log, because nothing can be committed while a majority of the disks is full (docs/reference/store.md).
//
// A member repeats its report every second, and reports once that it has space again. Reports expire, so a lost message
// does no lasting harm. The leader rejects writes because of other members' disks only if the remaining voters are not
// a majority. Until their reports arrive, it accepts writes that cannot be committed.

import { isMember, majority, membersOf } from '../../raft/index.js'
import type { RaftView } from '../consensus/read-only-raft-interface.js'
import type { ReadonlyContext } from '../context.js'
import type { DiskReserve } from './disk-reserve.js'

interface Dependencies {
  readonly raft: RaftView
  readonly reserve: Pick<DiskReserve, 'isDiskFull'>
}

/**
 * A report stays valid for several reporting intervals, because the next reports may be lost or delayed by a slow disk.
 */
const reportTtlMs = 5_000

export class FullDisks {
  readonly #deps: Dependencies
  /** The time at which each member's report of a full disk expires. */
  readonly #reports = new Map<string, number>()

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  recordReport(ctx: ReadonlyContext, member: string, isFull: boolean): void {
    if (!isMember(this.#deps.raft.membership, member)) return
    if (isFull) this.#reports.set(member, ctx.nowMs + reportTtlMs)
    else this.#reports.delete(member)
  }

  /** Lists the members with a full disk, which may include this one. A follower only knows about its own disk. */
  list({ self, nowMs }: ReadonlyContext): string[] {
    const { raft, reserve } = this.#deps
    const reports = this.#reports
    if (reports.size === 0) return reserve.isDiskFull ? [self] : []
    for (const [member, untilMs] of reports)
      if (untilMs <= nowMs || !isMember(raft.membership, member)) reports.delete(member)
    return membersOf(raft.membership).filter(member => (member === self ? reserve.isDiskFull : reports.has(member)))
  }

  /** Returns whether this member and a majority of the voters have space for a new entry. */
  canCommit(ctx: ReadonlyContext): boolean {
    const { raft, reserve } = this.#deps
    if (reserve.isDiskFull) return false
    if (this.#reports.size === 0) return true
    const full = new Set(this.list(ctx))
    const { voters, outgoing = voters } = raft.membership
    return [voters, outgoing].every(group => group.filter(voter => !full.has(voter)).length >= majority(group.length))
  }
}
