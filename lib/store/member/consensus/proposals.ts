// Tracks the leader's commands from the moment that they are queued until their clients get a response.
//
// All commands of a batch form one log entry. The entry carries the proposer's ID and an ID for each command, by which
// the proposer finds the waiting client when the command is applied. If Raft rejects the entry, its commands are
// dropped: the decisions of a deposed leader, such as that a lease has expired, must not reach the new leader.

import { type DeferredReply, failIndefinitely, type Rejection, reject } from '../../../runtime/actor/index.js'
import type { Caller } from '../../auth/index.js'
import { type Command, type CommandResult, CommandWriter } from '../../mvcc/index.js'
import type { Raft } from '../../raft/index.js'
import type { MemberContext } from '../context.js'
import type { DiskReserve } from '../disk/disk-reserve.js'
import { noSpaceLeft } from '../rejections.js'
import type { CommitNotifications } from './commit-notifications.js'
import type { RaftView } from './read-only-raft-interface.js'

/** Builds a client's response from the result of its command, and the store's revision right after the command. */
export type ResponseBuilder<V> = (result: CommandResult, revision: number) => V | Rejection

export type ResultListener = (
  ctx: MemberContext,
  proposerId: string,
  commandId: number,
  result: CommandResult,
  revision: number
) => void

interface PendingCommand {
  readonly term: number
  /** This is undefined if no client is waiting for the result. */
  readonly reply: DeferredReply<unknown> | undefined
  readonly buildResponse: ResponseBuilder<unknown>
}

interface Dependencies {
  readonly proposerId: string
  readonly raft: RaftView & Pick<Raft, 'propose'>
  readonly reserve: Pick<DiskReserve, 'isDiskFull' | 'checkSpace' | 'claim'>
  readonly notifications: Pick<CommitNotifications, 'adaptDelay'>
}

const noResponse = (): undefined => undefined

export class Proposals {
  readonly #deps: Dependencies
  /** The encoded commands that will form the next entry. */
  readonly #batch: CommandWriter
  /** The commands that are queued or proposed but not applied yet, by ID in ascending order. */
  readonly #pending = new Map<number, PendingCommand>()
  #lastId = 0

  constructor(deps: Dependencies) {
    this.#deps = deps
    this.#batch = new CommandWriter(deps.proposerId)
  }

  get hasQueued(): boolean {
    return this.#batch.count > 0
  }

  get queuedBytes(): number {
    return this.#batch.bytes
  }

  get pendingCount(): number {
    return this.#pending.size
  }

  /** Queues a command for the next entry. Throws, and queues nothing, if the command cannot be encoded. */
  enqueue<V>(
    command: Command,
    reply: DeferredReply<V> | undefined,
    buildResponse: ResponseBuilder<V>,
    caller?: Caller
  ): void {
    const id = this.#lastId + 1
    this.#batch.add(id, command, caller)
    this.#lastId = id
    this.#pending.set(id, { term: this.#deps.raft.term, reply, buildResponse })
  }

  /** Queues one of the leader's own commands, such as a compaction, for which no client waits. */
  enqueueInternal(command: Command): void {
    this.enqueue(command, undefined, noResponse)
  }

  /** Proposes all queued commands as one entry. They stay queued if the disk reserve must be refilled first. */
  proposeBatch(ctx: MemberContext): void {
    const { raft, reserve, notifications } = this.#deps
    const { count } = this.#batch
    if (count === 0) return
    const fits = reserve.checkSpace(this.#batch.bytes)
    if (!fits && !reserve.isDiskFull) return
    const bytes = this.#batch.take()
    if (!fits) return this.#rejectNewest(ctx, count, noSpaceLeft())
    const proposed = raft.propose(bytes)
    if (!proposed.accepted) {
      const code = proposed.reason === 'too much uncommitted' ? 'overloaded' : 'no leader'
      return this.#rejectNewest(ctx, count, reject(code, proposed.reason))
    }
    reserve.claim(bytes.length)
    notifications.adaptDelay(count)
  }

  /** Responds to the client of a command that was just applied, if this incarnation proposed it. */
  readonly respond: ResultListener = (ctx, proposerId, commandId, result, revision) => {
    if (proposerId !== this.#deps.proposerId) return
    const pending = this.#pending.get(commandId)
    this.#pending.delete(commandId)
    if (pending?.reply !== undefined) ctx.reply(pending.reply, pending.buildResponse(result, revision))
  }

  /**
   * Fails the commands of a leadership that has ended. The next leader may still commit them, so the failure is
   * indefinite.
   */
  failIfDeposed(ctx: MemberContext): void {
    if (this.#pending.size === 0) return
    const { raft } = this.#deps
    for (const [id, { term, reply }] of this.#pending) {
      if (raft.isLeader && term === raft.term) return // All later commands belong to the current term too.
      this.#pending.delete(id)
      if (reply !== undefined)
        ctx.reply(reply, failIndefinitely('leader lost', 'the leader changed before the write was decided'))
    }
  }

  #rejectNewest(ctx: MemberContext, count: number, rejection: Rejection): void {
    for (let id = this.#lastId - count + 1; id <= this.#lastId; id++) {
      const reply = this.#pending.get(id)?.reply
      this.#pending.delete(id)
      if (reply !== undefined) ctx.reply(reply, rejection)
    }
  }
}
