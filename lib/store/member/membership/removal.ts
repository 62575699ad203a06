// Makes sure that a removed member finds out about its removal, and stops for good.
//
// The member leaves a tombstone file on its disk. This keeps its later incarnations from starting, even if no peer is
// left to tell them about the removal.

import { disk } from '../../../io/disk/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { type CommittedPosition, membersOf } from '../../raft/index.js'
import { type MemberConfig, tickMsOf } from '../config.js'
import type { RaftOutbox } from '../consensus/raft-outbox.js'
import type { RaftView } from '../consensus/read-only-raft-interface.js'
import type { MemberContext, MemberRef, ReadonlyContext } from '../context.js'
import type { DiskReserve } from '../disk/disk-reserve.js'
import type { DurableLog } from '../disk/durable-log.js'
import { placeMembers } from './member-actor-placement.js'

interface Tombstone {
  /**
   * The members at the time of the removal. If all founding members have been removed, a restarted cluster uses this
   * list to find their successors. The list is empty if the member had lost its log.
   */
  readonly members: readonly string[]
  /**
   * The last entry that the member knew to be committed. If there were two voters, the other one cannot find out by
   * itself that the removal was committed.
   */
  readonly decided?: CommittedPosition
}

interface Dependencies {
  readonly config: MemberConfig
  readonly raft: RaftView
  readonly log: Pick<DurableLog, 'save'>
  readonly reserve: Pick<DiskReserve, 'isExhausted'>
  readonly outbox: Pick<RaftOutbox, 'sendAllNotifications'>
}

export const removedReason = 'it was removed from the store, and its address is not used again: delete its directory'
export const tombstoneFileName = 'removed'
const tombstoneTimeoutMs = 5_000
const emptyTombstone: Tombstone = { members: [] }

export class Removal {
  readonly #deps: Dependencies
  #remindersSent = 0

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  isRemoved(member: string): boolean {
    return this.#deps.raft.membership.removed.includes(member)
  }

  /** Notifies a member that it was removed. */
  notify(ctx: MemberContext, member: string): void {
    ctx.tell(member as MemberRef, 'removed', { decided: this.#deps.raft.lastCommitted })
  }

  /**
   * A learner never starts an election, so it would not find out that it was removed. It pings a random member, which
   * replies with `removed` if that is the case.
   */
  pingIfLeaderless(ctx: MemberContext): void {
    const { raft } = this.#deps
    if (raft.isVoter || raft.leader !== null) return
    const members = membersOf(raft.membership)
    const peer = members[Math.floor(ctx.random() * members.length)]
    if (peer !== undefined && peer !== ctx.self) ctx.tell(peer as MemberRef, 'raft', { messages: [] })
  }

  /**
   * If no supervisor stops removed members, the leader notifies them in turn. A removed member whose known peers are
   * all gone has no other way to find out.
   */
  remindNext(ctx: MemberContext): void {
    if (!this.#mustRemind()) return
    const { removed } = this.#deps.raft.membership
    this.notify(ctx, removed[this.#remindersSent++ % removed.length] as string)
  }

  /** Returns the time for the next call of `remindNext`, or undefined if this member sends no reminders. */
  nextReminderMs(ctx: ReadonlyContext): number | undefined {
    return this.#mustRemind() ? ctx.nowMs + tickMsOf(this.#deps.config) : undefined
  }

  /**
   * Saves and announces the commit index before this member leaves, and returns its tombstone. A follower does this
   * too, because an earlier incarnation may have led and died before it announced the commit.
   */
  prepareToLeave(ctx: MemberContext, reported: CommittedPosition | undefined): Tombstone {
    const { raft, log, reserve, outbox } = this.#deps
    const { term, vote, commit, saved, membership } = raft.status()
    // The saved commit index must not point beyond the saved log. Without disk space, a peer notifies the next
    // incarnation.
    if (!reserve.isExhausted) log.save(ctx, { hardState: { term, vote, commit: Math.min(commit, saved) } })
    outbox.sendAllNotifications(ctx)
    const decided = reported !== undefined && reported.index > raft.lastCommitted.index ? reported : raft.lastCommitted
    const tombstone = { members: membersOf(membership), decided }
    announceCommit(ctx, tombstone)
    return tombstone
  }

  #mustRemind(): boolean {
    const { config, raft } = this.#deps
    return config.supervisor === undefined && raft.isLeader && raft.membership.removed.length > 0
  }
}

/**
 * Writes the tombstone and stops the actor. `removal` is undefined if the member found out during recovery. `reported`
 * is the committed entry that came with a peer's `removed` message.
 */
export function* leaveCluster(
  ctx: MemberContext,
  config: MemberConfig,
  removal: Removal | undefined,
  reported: CommittedPosition | undefined
): Flow<void> {
  const current = removal?.prepareToLeave(ctx, reported)
  const stored = yield* readOrCreateTombstone(ctx, current ?? emptyTombstone)
  if (current === undefined) announceCommit(ctx, stored) // The previous incarnation's messages may have been lost.
  // The supervisor must not restart this member. It also gets the other members, which it may not know yet.
  const voters = (current ?? stored).members.filter(member => member !== ctx.self)
  placeMembers(ctx, config, { voters, learners: [], removed: [ctx.self] })
  ctx.stop(removedReason)
}

function announceCommit(ctx: MemberContext, { members, decided }: Tombstone): void {
  if (decided === undefined) return
  for (const member of members) if (member !== ctx.self) ctx.tell(member as MemberRef, 'decided', decided)
}

function* readOrCreateTombstone(ctx: MemberContext, tombstone: Tombstone): Flow<Tombstone> {
  const existing = yield* ask(ctx.port(disk), tombstoneTimeoutMs, 'readFile', { name: tombstoneFileName })
  if (existing.ok && existing.value !== null) return parseTombstone(existing.value)
  const bytes = new TextEncoder().encode(JSON.stringify(tombstone))
  const written = yield* ask(ctx.port(disk), tombstoneTimeoutMs, 'writeFile', { name: tombstoneFileName, bytes })
  if (!written.ok) ctx.log('removal not noted', { ...written.error })
  return tombstone
}

/** Returns an empty tombstone if the file is corrupt. Files from older releases contain only the array of members. */
function parseTombstone(bytes: Uint8Array): Tombstone {
  try {
    const json: string[] | Tombstone = JSON.parse(new TextDecoder().decode(bytes))
    const unchecked: Tombstone = Array.isArray(json) ? { members: json } : json
    const members = unchecked.members.filter(member => typeof member === 'string')
    if (!unchecked.decided) return { members }
    const { index, term } = unchecked.decided
    return Number.isSafeInteger(index) && Number.isSafeInteger(term)
      ? { members, decided: { index, term } }
      : { members }
  } catch {
    return emptyTombstone
  }
}
