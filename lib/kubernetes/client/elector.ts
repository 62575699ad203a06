// Elects at most one leader among several candidates through a coordination.k8s.io Lease, like client-go's leader
// election.
//
// As long as real clocks run at nearly the same rate, two candidates never lead at once. A candidate takes over only
// when a full lease duration has passed on its own real clock since it observed the last renewal. A leader steps down
// before that, `renewDeadlineMs` after the start of its last successful renewal.
//
// As in upstream, there is no fencing: requests from a former leader may still be in flight.

import type { Flow, Running, Source } from '../../runtime/actor/index.js'
import { assert } from '../../runtime/std/index.js'
import type { Lease, LeaseSpec } from '../kinds/index.js'
import { formatMicroTime } from '../object/index.js'
import type { ApiClient, ClientContext } from './api-client.js'
import { BackOff } from './back-off.js'
import { resourcePath, resources } from './resource.js'

export interface ElectorOptions {
  readonly namespace: string
  readonly name: string
  readonly identity: string
  readonly leaseDurationMs?: number // This must be a whole number of seconds.
  readonly renewDeadlineMs?: number
  readonly retryPeriodMs?: number
  /**
   * Called on becoming leader. `follows` is true if there was a previous leader, which may have been an earlier
   * incarnation of this candidate.
   */
  readonly started: (follows: boolean) => void
  /** Called on losing leadership, where upstream's components exit. The elector campaigns again only after `start` is called. */
  readonly stopped: (reason: string) => void
  readonly observed?: (leader: string) => void
}

export const electionDefaults = { leaseDurationMs: 15_000, renewDeadlineMs: 10_000, retryPeriodMs: 2_000 } as const

/**
 * Returns a candidate's identity. All incarnations of an actor share it because only one exists at a time, so a
 * restarted actor need not wait for the Lease to expire. Processes have no such guarantee, so each appends its
 * `startId`, as upstream's components append a UUID to their hostname.
 */
export const identityOf = (address: string, startId: string | undefined): string =>
  startId === undefined ? address : `${address}_${startId}`

const encoder = new TextEncoder()
const decoder = new TextDecoder()
const failureMs = 20
const jitterFactor = 1.2 // As in client-go, a candidate's retry period is extended by up to this multiple of the period.

export class Elector {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #options: ElectorOptions & typeof electionDefaults
  #running: Running | undefined
  #leading = false
  #leadsUntilMs = 0
  /** `atMs` is when this version of the lease was first observed, on the real clock. */
  #seen: { readonly lease: Lease; readonly atMs: number } | undefined
  #leaderSeen = ''
  #follows = false

  constructor(ctx: ClientContext, client: ApiClient, options: ElectorOptions) {
    const all = { ...electionDefaults, ...options } as ElectorOptions & typeof electionDefaults
    assert(all.leaseDurationMs > all.renewDeadlineMs, 'leaseDuration must be greater than renewDeadline')
    assert(all.renewDeadlineMs > jitterFactor * all.retryPeriodMs, 'renewDeadline must be greater than retryPeriod*JitterFactor')
    assert(all.leaseDurationMs % 1000 === 0, 'a Lease counts whole seconds', { leaseDurationMs: all.leaseDurationMs })
    this.#ctx = ctx
    this.#client = client
    this.#options = all
  }

  /** True only while it is safe to act as the leader. */
  get leading(): boolean {
    return this.#leading && this.#ctx.nowMs < this.#leadsUntilMs
  }

  get leader(): string {
    return this.#seen?.lease.spec?.holderIdentity ?? ''
  }

  start(): void {
    if (this.#running === undefined || this.#running.done) this.#running = this.#ctx.run(this.#campaign())
  }

  /**
   * Leaves the election. A leader releases the lease without waiting for the response, so that the next candidate need
   * not wait for it to expire (client-go's ReleaseOnCancel). Call this only after all work that depends on leadership
   * has stopped.
   */
  stop(): void {
    this.#running?.cancel()
    this.#running = undefined
    const led = this.leading
    this.#leading = false
    if (led) this.#release()
  }

  *#campaign(): Flow<void> {
    const { retryPeriodMs, renewDeadlineMs, started, stopped } = this.#options
    const backOff = new BackOff({ baseMs: failureMs, maxMs: retryPeriodMs }, this.#ctx.random)
    while (!(yield* this.#acquireOrRenew(renewDeadlineMs))) {
      const expiryMs = this.#expiresInMs()
      if (expiryMs <= 0) {
        // The lease is free but could not be acquired. Retry soon, because its namespace may not exist yet while the cluster starts.
        yield { step: 'sleep', clock: 'real', delayMs: backOff.nextMs() }
        continue
      }
      backOff.reset()
      yield* this.#await(Math.min(expiryMs, retryPeriodMs * (1 + jitterFactor * this.#ctx.random())))
    }
    this.#leading = true
    started(this.#follows)
    let reason = 'the lease was not renewed in time'
    // Like the deadline, the retry period counts from the start of an attempt, so a slow attempt is followed by the
    // next one immediately.
    for (let triedMs = this.#leadsUntilMs - renewDeadlineMs; ; ) {
      const nextMs = Math.min(triedMs + retryPeriodMs, this.#leadsUntilMs)
      yield { step: 'sleep', clock: 'real', delayMs: Math.max(0, nextMs - this.#ctx.nowMs) }
      triedMs = this.#ctx.nowMs
      if (triedMs >= this.#leadsUntilMs) break
      yield* this.#renew()
      if (this.leader !== this.#options.identity) {
        reason = `${this.leader} holds the lease`
        break
      }
    }
    this.#leading = false
    // Clear the handle first, because the `stopped` callback may start a new campaign.
    this.#running = undefined
    stopped(reason)
  }

  /** As in client-go, the leader optimistically updates its cached copy of the lease, and reads the lease only if that write fails. */
  *#renew(): Flow<void> {
    const beganMs = this.#ctx.nowMs
    if (yield* this.#write(this.#seen?.lease, beganMs, this.#leadsUntilMs - beganMs)) return
    const leftMs = this.#leadsUntilMs - this.#ctx.nowMs
    if (leftMs > 0) yield* this.#acquireOrRenew(leftMs)
  }

  /**
   * Makes one attempt. Returns true if this candidate holds the lease, which lasts for `renewDeadlineMs` from the start
   * of the attempt.
   */
  *#acquireOrRenew(timeoutMs: number): Flow<boolean> {
    const { identity, namespace, name } = this.#options
    const beganMs = this.#ctx.nowMs
    const read = yield* this.#client.get(resources.leases, { namespace, name }, { timeoutMs })
    const leftMs = beganMs + timeoutMs - this.#ctx.nowMs
    if (leftMs <= 0) return false
    if (read.ok) {
      this.#observe(read.value)
      const old = read.value.spec ?? {}
      // A lease that still has our identity from an earlier incarnation is renewed without counting a transition, as in client-go.
      if (old.holderIdentity !== identity && this.#heldByOther(old)) return false
    } else if (read.error.reason !== 'NotFound') {
      this.#ctx.log('lease not read', { name, reason: read.error.reason, message: read.error.message })
      return false
    }
    if (!this.#leading) this.#follows = read.ok
    return yield* this.#write(read.ok ? read.value : undefined, beganMs, leftMs)
  }

  /** Writes our identity to the lease if it is unchanged since `old` was read. Creates the lease if `old` is undefined. */
  *#write(old: Lease | undefined, beganMs: number, timeoutMs: number): Flow<boolean> {
    const { renewDeadlineMs, namespace, name } = this.#options
    const written =
      old === undefined
        ? yield* this.#client.create(resources.leases, { metadata: { namespace, name }, spec: this.#record(undefined) }, { timeoutMs })
        : yield* this.#client.update(resources.leases, { ...old, spec: { ...old.spec, ...this.#record(old.spec ?? {}) } }, { timeoutMs })
    if (!written.ok) {
      this.#ctx.log('lease not written', { name, reason: written.error.reason, message: written.error.message })
      return false
    }
    this.#observe(written.value)
    this.#leadsUntilMs = beganMs + renewDeadlineMs
    return this.#leadsUntilMs > this.#ctx.nowMs
  }

  #heldByOther(spec: LeaseSpec): boolean {
    return spec.holderIdentity !== undefined && spec.holderIdentity !== '' && this.#expiresInMs() > 0
  }

  #expiresInMs(): number {
    if (this.#seen === undefined) return 0
    return this.#seen.atMs + (this.#seen.lease.spec?.leaseDurationSeconds ?? 0) * 1000 - this.#ctx.nowMs
  }

  #record(old: LeaseSpec | undefined): LeaseSpec {
    const { identity, leaseDurationMs } = this.#options
    const now = formatMicroTime(this.#ctx.clusterMs)
    const mine = old?.holderIdentity === identity
    return {
      holderIdentity: identity,
      leaseDurationSeconds: leaseDurationMs / 1000,
      acquireTime: mine ? (old.acquireTime ?? now) : now,
      renewTime: now,
      leaseTransitions: old === undefined ? 0 : (old.leaseTransitions ?? 0) + (mine ? 0 : 1)
    }
  }

  #observe(lease: Lease): void {
    if (this.#seen?.lease.metadata.resourceVersion !== lease.metadata.resourceVersion) this.#seen = { lease, atMs: this.#ctx.nowMs }
    const leader = lease.spec?.holderIdentity ?? ''
    if (leader === this.#leaderSeen) return
    this.#leaderSeen = leader
    this.#options.observed?.(leader)
  }

  /** Waits for `delayMs`, but returns early if the lease is released or deleted. client-go only polls. */
  *#await(delayMs: number): Flow<void> {
    const { name } = this.#options
    const untilMs = this.#ctx.nowMs + delayMs
    const revision = this.#seen?.lease.metadata.resourceVersion
    const source = revision === undefined ? undefined : yield* this.#openWatch(revision, delayMs)
    try {
      for (let leftMs = untilMs - this.#ctx.nowMs; leftMs > 0; leftMs = untilMs - this.#ctx.nowMs) {
        const batch: { kind: string; items?: readonly Uint8Array[] } =
          source === undefined ? yield { step: 'sleep', clock: 'real', delayMs: leftMs } : yield* source.next(leftMs)
        if (source === undefined) return
        if (batch.kind === 'items') {
          if (batch.items?.some(item => releases(item, name)) === true) return
        } else if (batch.kind !== 'idle') {
          yield { step: 'sleep', clock: 'real', delayMs: Math.max(0, untilMs - this.#ctx.nowMs) }
        }
      }
    } finally {
      source?.close()
    }
  }

  *#openWatch(resourceVersion: string, timeoutMs: number): Flow<Source<Uint8Array> | undefined> {
    const { namespace, name } = this.#options
    const fieldSelector = `metadata.name=${name}`
    const opened = yield* this.#client.watch(resources.leases, { namespace, fieldSelector, resourceVersion, timeoutMs })
    return opened.ok ? opened.value.source : undefined
  }

  // This uses `tell` rather than `ask`, because a stopping actor exits before the reply arrives, and a cancelled
  // request might not be carried out.
  #release(): void {
    const lease = this.#seen?.lease
    if (lease === undefined) return
    const now = formatMicroTime(this.#ctx.clusterMs)
    // As in client-go, a released lease has no holder and expires after one second.
    const leaseTransitions = lease.spec?.leaseTransitions ?? 0
    const spec: LeaseSpec = { holderIdentity: '', leaseDurationSeconds: 1, acquireTime: now, renewTime: now, leaseTransitions }
    const body = encoder.encode(JSON.stringify({ ...lease, spec }))
    this.#ctx.tell(this.#client.apiserver, 'request', { method: 'PUT', path: resourcePath(resources.leases, lease.metadata), body })
  }
}

/** Returns whether any of these watch events shows that the lease was deleted or has no holder. */
function releases(item: Uint8Array, name: string): boolean {
  return decoder
    .decode(item)
    .split('\n')
    .some(line => {
      if (line === '') return false
      const { type, object } = JSON.parse(line) as { type: string; object: Lease }
      return object.metadata?.name === name && (type === 'DELETED' || (object.spec?.holderIdentity ?? '') === '')
    })
}
