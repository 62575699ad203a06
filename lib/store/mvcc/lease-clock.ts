// Tracks when leases expire, by the leader's clock. This state is not replicated, and lasts for one term of one leader.
//
// A lease never expires before its TTL has passed since the grant or the last keep-alive. A new leader does not know
// which renewals the old one accepted. As in etcd, it therefore gives every lease its full TTL (or the remainder from
// its checkpoint), plus an extension for the election.
//
// Checkpoints keep an abandoned lease from starting over with every new leader. We take them earlier than etcd, whose
// first checkpoint comes after five minutes, which is longer than most leases last.
//
// A new leader may start from any checkpoint that was proposed. A keep-alive must therefore not be acknowledged until
// the lease's checkpoint has been cleared through the log. See `checkpointOf` and `clearCheckpoint`.

import { Heap, type HeapMember } from '../../runtime/std/index.js'
import type { Lease } from './lease.js'

interface Deadline extends HeapMember {
  readonly id: number
  readonly ttlSeconds: number
  atMs: number // The expiry time. Once the lease is overdue, this is the time to retry its revocation.
  overdue: boolean
  /** The time of the last renewal or proposed checkpoint, whichever is later. */
  renewedOrCheckpointedMs: number
  /**
   * Whether a client has renewed the lease since its last checkpoint. If so, the next checkpoint is due later (see
   * `checkpointTtlFraction`).
   */
  isKeptAlive: boolean
  /** The ID of the last proposed checkpoint that has not been cleared, or 0. */
  checkpoint: number
}

/**
 * The fraction of its TTL that a lease may go without a renewal or checkpoint before a new checkpoint is due. etcd's
 * client renews a lease after a third of its TTL.
 */
const checkpointTtlFraction = { keptAlive: 1 / 2, notRenewed: 1 / 10 }
const checkpointMsMin = 1_000

export class LeaseClock {
  readonly #deadlines = new Map<number, Deadline>()
  readonly #heap = new Heap<Deadline>((a, b) => a.atMs < b.atMs || (a.atMs === b.atMs && a.id < b.id))
  #lastCheckpointId = 0

  static forNewLeader(leases: readonly Lease[], nowMs: number, extensionMs: number): LeaseClock {
    const clock = new LeaseClock()
    for (const { id, ttlSeconds, remainingTtlSeconds } of leases) {
      const remainingSeconds = remainingTtlSeconds > 0 ? remainingTtlSeconds : ttlSeconds
      const deadline = clock.#set(id, ttlSeconds, nowMs + remainingSeconds * 1000 + extensionMs, nowMs)
      if (remainingTtlSeconds > 0) deadline.checkpoint = ++clock.#lastCheckpointId
    }
    return clock
  }

  get size(): number {
    return this.#deadlines.size
  }

  grant(id: number, ttlSeconds: number, nowMs: number): void {
    this.#set(id, ttlSeconds, nowMs + ttlSeconds * 1000, nowMs)
  }

  /** Renews the lease and returns its TTL in seconds. Returns undefined if the lease does not exist or has expired. */
  keepAlive(id: number, nowMs: number): number | undefined {
    const deadline = this.#deadlines.get(id)
    if (deadline === undefined || deadline.overdue || deadline.atMs <= nowMs) return undefined
    deadline.atMs = nowMs + deadline.ttlSeconds * 1000
    deadline.renewedOrCheckpointedMs = nowMs
    deadline.isKeptAlive = true
    this.#heap.update(deadline)
    return deadline.ttlSeconds
  }

  revoke(id: number): void {
    const deadline = this.#deadlines.get(id)
    if (deadline === undefined) return
    this.#heap.remove(deadline)
    this.#deadlines.delete(id)
  }

  /**
   * Returns 0 for an expired lease. The result is capped at the TTL, although a lease may have slightly longer after an
   * election.
   */
  remainingMs(id: number, nowMs: number): number | undefined {
    const deadline = this.#deadlines.get(id)
    if (deadline === undefined) return undefined
    return deadline.overdue ? 0 : Math.min(deadline.ttlSeconds * 1000, Math.max(0, deadline.atMs - nowMs))
  }

  get nextMs(): number | undefined {
    return this.#heap.peek()?.atMs
  }

  /**
   * Returns up to `max` expired leases, the longest overdue first. Each is returned again every `retryMs` until
   * `revoke` is called.
   */
  takeExpired(nowMs: number, max: number, retryMs: number): number[] {
    const ids: number[] = []
    while (ids.length < max) {
      const first = this.#heap.peek()
      if (first === undefined || first.atMs > nowMs) break
      ids.push(first.id)
      // Schedule a retry in case the revocation is lost. The lease can no longer be renewed.
      first.overdue = true
      first.atMs = nowMs + Math.max(1, retryMs)
      this.#heap.update(first)
    }
    return ids
  }

  /**
   * Returns up to `max` checkpoints, which the caller must propose immediately. A lease needs one if it has been
   * neither renewed nor checkpointed for a fraction of its TTL, or for `everyMs`. The remaining TTL is rounded up to
   * whole seconds.
   */
  takeCheckpoints(
    nowMs: number,
    everyMs: number,
    max: number
  ): { readonly id: number; readonly remainingTtlSeconds: number }[] {
    const found: { id: number; remainingTtlSeconds: number }[] = []
    for (const deadline of this.#deadlines.values()) {
      if (found.length === max) break
      const { id, ttlSeconds, overdue, renewedOrCheckpointedMs, atMs, isKeptAlive } = deadline
      const intervalMs =
        ttlSeconds * 1000 * (isKeptAlive ? checkpointTtlFraction.keptAlive : checkpointTtlFraction.notRenewed)
      if (
        overdue ||
        nowMs - renewedOrCheckpointedMs < Math.min(everyMs, Math.max(checkpointMsMin, intervalMs)) ||
        atMs <= nowMs
      )
        continue
      deadline.renewedOrCheckpointedMs = nowMs
      deadline.isKeptAlive = false
      // Move the lease to the end of the map, so that none is starved when more than `max` need a checkpoint.
      this.#deadlines.delete(id)
      this.#deadlines.set(id, deadline)
      deadline.checkpoint = ++this.#lastCheckpointId
      found.push({ id, remainingTtlSeconds: Math.ceil((atMs - nowMs) / 1000) })
    }
    return found
  }

  /** Returns the ID of the lease's last checkpoint that a new leader might start from, or 0 if there is none. */
  checkpointOf(id: number): number {
    return this.#deadlines.get(id)?.checkpoint ?? 0
  }

  /**
   * Records that the checkpoint has been cleared through the log. A checkpoint that was proposed later remains in
   * effect.
   */
  clearCheckpoint(id: number, checkpoint: number): void {
    const deadline = this.#deadlines.get(id)
    if (deadline?.checkpoint === checkpoint) deadline.checkpoint = 0
  }

  #set(id: number, ttlSeconds: number, atMs: number, nowMs: number): Deadline {
    this.revoke(id)
    const deadline: Deadline = {
      id,
      ttlSeconds,
      atMs,
      overdue: false,
      heapIndex: -1,
      renewedOrCheckpointedMs: nowMs,
      isKeptAlive: false,
      checkpoint: 0
    }
    this.#deadlines.set(id, deadline)
    this.#heap.push(deadline)
    return deadline
  }
}
