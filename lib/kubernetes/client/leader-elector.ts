// Elects at most one leader among several candidates through a coordination.k8s.io Lease, like client-go's leader
// election.
//
// As long as real clocks run at nearly the same rate, two candidates never lead at once. A candidate takes over only
// when a full lease duration has passed on its own real clock since it observed the last renewal. A leader steps down
// before that, `renewDeadlineMs` after the start of its last successful renewal.
//
// As in upstream, there is no fencing: requests from a former leader may still be in flight.

import type { Flow, FlowHandle, Source } from '../../runtime/actor/index.js'
import { assert } from '../../runtime/std/index.js'
import type { Lease, LeaseSpec } from '../kinds/index.js'
import { formatMicroTime } from '../object/index.js'
import type { ApiClient, ClientContext } from './api-client.js'
import { BackOff } from './back-off.js'
import { resourcePath, resources } from './resource.js'

export interface LeaderElectorOptions {
  readonly namespace: string
  readonly name: string
  readonly identity: string
  readonly leaseDurationMs?: number // This must be a whole number of seconds.
  readonly renewDeadlineMs?: number
  readonly retryPeriodMs?: number
  /**
   * Called on becoming leader. `isFailover` is true if there was a previous leader, which may have been an earlier
   * incarnation of this candidate.
   */
  readonly onStartedLeading: (isFailover: boolean) => void
  /** Called on losing leadership, where upstream's components exit. The elector campaigns again only after `start` is called. */
  readonly onStoppedLeading: (reason: string) => void
  readonly onNewLeader?: (leader: string) => void
}

export const electionDefaults = { leaseDurationMs: 15_000, renewDeadlineMs: 10_000, retryPeriodMs: 2_000 } as const

const encoder = new TextEncoder()
const decoder = new TextDecoder()
const backOffBaseMs = 20
const jitterFactor = 1.2 // As in client-go, a candidate's retry period is extended by up to this multiple of the period.

export class LeaderElector {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #options: LeaderElectorOptions & typeof electionDefaults
  #campaignFlow: FlowHandle | undefined
  #leading = false
  #leadsUntilMs = 0
  /** `atMs` is when this version of the lease was first observed, on the real clock. */
  #observedLease: { readonly lease: Lease; readonly atMs: number } | undefined
  #observedLeader = ''
  #isFailover = false

  constructor(ctx: ClientContext, client: ApiClient, options: LeaderElectorOptions) {
    const resolved = { ...electionDefaults, ...options } as LeaderElectorOptions & typeof electionDefaults
    assert(resolved.leaseDurationMs > resolved.renewDeadlineMs, 'leaseDuration must be greater than renewDeadline')
    assert(resolved.renewDeadlineMs > jitterFactor * resolved.retryPeriodMs, 'renewDeadline must be greater than retryPeriod*JitterFactor')
    assert(resolved.leaseDurationMs % 1000 === 0, 'a Lease counts whole seconds', { leaseDurationMs: resolved.leaseDurationMs })
    this.#ctx = ctx
    this.#client = client
    this.#options = resolved
  }

  /** True only while it is safe to act as the leader. Once it turns false, it stays false until `onStartedLeading`. */
  get leading(): boolean {
    return this.#leading && this.#ctx.nowMs < this.#leadsUntilMs
  }

  get leader(): string {
    return this.#observedLease?.lease.spec?.holderIdentity ?? ''
  }

  start(): void {
    if (this.#campaignFlow === undefined || this.#campaignFlow.done) this.#campaignFlow = this.#ctx.run(this.#campaign())
  }

  /**
   * Leaves the election. A leader releases the lease without waiting for the response, so that the next candidate need
   * not wait for it to expire (client-go's ReleaseOnCancel). Call this only after all work that depends on leadership
   * has stopped.
   */
  stop(): void {
    this.#campaignFlow?.cancel()
    this.#campaignFlow = undefined
    const wasLeading = this.leading
    this.#leading = false
    if (wasLeading) this.#release()
  }

  *#campaign(): Flow<void> {
    const { retryPeriodMs, renewDeadlineMs, onStartedLeading, onStoppedLeading } = this.#options
    const backOff = new BackOff({ baseMs: backOffBaseMs, maxMs: retryPeriodMs }, this.#ctx.random)
    while (!(yield* this.#acquireOrRenew(renewDeadlineMs))) {
      const expiryMs = this.#expiresInMs()
      if (expiryMs <= 0) {
        // The lease is free but could not be acquired. Retry soon, because its namespace may not exist yet while the cluster starts.
        yield { step: 'sleep', clock: 'real', delayMs: backOff.nextMs() }
        continue
      }
      backOff.reset()
      yield* this.#waitForRelease(Math.min(expiryMs, retryPeriodMs * (1 + jitterFactor * this.#ctx.random())))
    }
    this.#leading = true
    onStartedLeading(this.#isFailover)
    let reason = 'the lease was not renewed in time'
    // Like the deadline, the retry period counts from the start of an attempt, so a slow attempt is followed by the
    // next one immediately.
    for (let lastAttemptMs = this.#leadsUntilMs - renewDeadlineMs; ; ) {
      const nextMs = Math.min(lastAttemptMs + retryPeriodMs, this.#leadsUntilMs)
      yield { step: 'sleep', clock: 'real', delayMs: Math.max(0, nextMs - this.#ctx.nowMs) }
      lastAttemptMs = this.#ctx.nowMs
      if (lastAttemptMs >= this.#leadsUntilMs) break
      yield* this.#renew()
      if (this.leader !== this.#options.identity) {
        reason = `${this.leader} holds the lease`
        break
      }
    }
    this.#leading = false
    // Clear the handle first, because the `onStoppedLeading` callback may start a new campaign.
    this.#campaignFlow = undefined
    onStoppedLeading(reason)
  }

  /** As in client-go, the leader optimistically updates its cached copy of the lease, and reads the lease only if that write fails. */
  *#renew(): Flow<void> {
    const startedMs = this.#ctx.nowMs
    if (yield* this.#write(this.#observedLease?.lease, startedMs, this.#leadsUntilMs - startedMs)) return
    const remainingMs = this.#leadsUntilMs - this.#ctx.nowMs
    if (remainingMs > 0) yield* this.#acquireOrRenew(remainingMs)
  }

  /**
   * Makes one attempt. Returns true if this candidate holds the lease. It may then lead for `renewDeadlineMs` from the
   * start of the attempt.
   */
  *#acquireOrRenew(timeoutMs: number): Flow<boolean> {
    const { identity, namespace, name } = this.#options
    const startedMs = this.#ctx.nowMs
    const read = yield* this.#client.get(resources.leases, { namespace, name }, { timeoutMs })
    const remainingMs = startedMs + timeoutMs - this.#ctx.nowMs
    if (remainingMs <= 0) return false
    if (read.ok) {
      this.#observe(read.value)
      const old = read.value.spec ?? {}
      // A lease that still has our identity from an earlier incarnation is renewed without counting a transition, as in client-go.
      if (old.holderIdentity !== identity && this.#isHeldByOther(old)) return false
    } else if (read.error.reason !== 'NotFound') {
      this.#ctx.log('lease not read', { name, reason: read.error.reason, message: read.error.message })
      return false
    }
    if (!this.#leading) this.#isFailover = read.ok
    return yield* this.#write(read.ok ? read.value : undefined, startedMs, remainingMs)
  }

  /** Writes our identity to the lease if it is unchanged since `old` was read. Creates the lease if `old` is undefined. */
  *#write(old: Lease | undefined, startedMs: number, timeoutMs: number): Flow<boolean> {
    const { renewDeadlineMs, namespace, name } = this.#options
    const written =
      old === undefined
        ? yield* this.#client.create(
            resources.leases,
            { metadata: { namespace, name }, spec: this.#buildLeaseSpec(undefined) },
            { timeoutMs }
          )
        : yield* this.#client.update(
            resources.leases,
            { ...old, spec: { ...old.spec, ...this.#buildLeaseSpec(old.spec ?? {}) } },
            { timeoutMs }
          )
    if (!written.ok) {
      this.#ctx.log('lease not written', { name, reason: written.error.reason, message: written.error.message })
      return false
    }
    this.#observe(written.value)
    // A busy thread can see the response after the deadline. The leader may have skipped work meanwhile, so it must step down.
    if (this.#leading && !this.leading) return false
    this.#leadsUntilMs = startedMs + renewDeadlineMs
    return this.#leadsUntilMs > this.#ctx.nowMs
  }

  #isHeldByOther(spec: LeaseSpec): boolean {
    return spec.holderIdentity !== undefined && spec.holderIdentity !== '' && this.#expiresInMs() > 0
  }

  #expiresInMs(): number {
    if (this.#observedLease === undefined) return 0
    return this.#observedLease.atMs + (this.#observedLease.lease.spec?.leaseDurationSeconds ?? 0) * 1000 - this.#ctx.nowMs
  }

  #buildLeaseSpec(old: LeaseSpec | undefined): LeaseSpec {
    const { identity, leaseDurationMs } = this.#options
    const now = formatMicroTime(this.#ctx.clusterMs)
    const isHolder = old?.holderIdentity === identity
    return {
      holderIdentity: identity,
      leaseDurationSeconds: leaseDurationMs / 1000,
      acquireTime: isHolder ? (old.acquireTime ?? now) : now,
      renewTime: now,
      leaseTransitions: old === undefined ? 0 : (old.leaseTransitions ?? 0) + (isHolder ? 0 : 1)
    }
  }

  #observe(lease: Lease): void {
    if (this.#observedLease?.lease.metadata.resourceVersion !== lease.metadata.resourceVersion)
      this.#observedLease = { lease, atMs: this.#ctx.nowMs }
    const leader = lease.spec?.holderIdentity ?? ''
    if (leader === this.#observedLeader) return
    this.#observedLeader = leader
    this.#options.onNewLeader?.(leader)
  }

  /** Waits for `delayMs`, but returns early if the lease is released or deleted. client-go only polls. */
  *#waitForRelease(delayMs: number): Flow<void> {
    const { name } = this.#options
    const untilMs = this.#ctx.nowMs + delayMs
    const revision = this.#observedLease?.lease.metadata.resourceVersion
    const source = revision === undefined ? undefined : yield* this.#openWatch(revision, delayMs)
    try {
      for (let remainingMs = untilMs - this.#ctx.nowMs; remainingMs > 0; remainingMs = untilMs - this.#ctx.nowMs) {
        const batch: { kind: string; items?: readonly Uint8Array[] } =
          source === undefined ? yield { step: 'sleep', clock: 'real', delayMs: remainingMs } : yield* source.next(remainingMs)
        if (source === undefined) return
        if (batch.kind === 'items') {
          if (batch.items?.some(item => isLeaseReleased(item, name)) === true) return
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
    const lease = this.#observedLease?.lease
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
function isLeaseReleased(item: Uint8Array, name: string): boolean {
  return decoder
    .decode(item)
    .split('\n')
    .some(line => {
      if (line === '') return false
      const { type, object } = JSON.parse(line) as { type: string; object: Lease }
      return object.metadata?.name === name && (type === 'DELETED' || (object.spec?.holderIdentity ?? '') === '')
    })
}
