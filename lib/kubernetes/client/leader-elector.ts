// Elects a leader among several candidates through a coordination.k8s.io Lease, like client-go's leader election.
//
// A candidate takes over when a full lease duration has passed on its own real clock since it observed the last renewal. A
// leader stops when its renewals have failed for `renewDeadlineMs`, which is sooner if it runs all the time.
//
// As upstream, there is no fencing. A leader that was paused past its Lease works beside its successor until its renewals
// have failed for that long.

import { delay, type Flow, type FlowHandle, sleep } from '../../runtime/actor/index.js'
import { assert } from '../../runtime/std/index.js'
import type { Lease, LeaseSpec } from '../kinds/index.js'
import type { Candidate } from '../names/index.js'
import { formatMicroTime } from '../object/index.js'
import type { ApiClient, ClientContext } from './api-client.js'
import { BackOff } from './back-off.js'
import { resourcePath, resources } from './resource.js'

export interface ElectionTiming {
  readonly leaseDurationMs?: number // This must be a whole number of seconds.
  readonly renewDeadlineMs?: number
  readonly retryPeriodMs?: number
  /** How long a restarted candidate waits for the Lease of its earlier incarnation. The default is the Lease's duration. */
  readonly restartWaitMs?: number
}

export interface LeaderElectorOptions extends ElectionTiming {
  readonly namespace: string
  readonly name: string
  readonly candidate: Candidate
  /**
   * Called on becoming leader. `isFailover` is true if there was a previous leader, which may have been an earlier
   * incarnation of this candidate.
   */
  readonly onStartedLeading: (isFailover: boolean) => void
  /** Called on losing leadership, where upstream's components exit. The elector campaigns again only after `start` is called. */
  readonly onStoppedLeading: (reason: string) => void
  readonly onNewLeader?: (leader: string) => void
}

const electionDefaults = { leaseDurationMs: 15_000, renewDeadlineMs: 10_000, retryPeriodMs: 2_000 } as const

const encoder = new TextEncoder()
const backOffBaseMs = 20
const jitterFactor = 1.2 // As in client-go, a candidate's retry period is extended by up to this multiple of the period.

export class LeaderElector {
  readonly #ctx: ClientContext
  readonly #client: ApiClient
  readonly #options: LeaderElectorOptions & typeof electionDefaults
  #campaignFlow: FlowHandle | undefined
  #resignation: FlowHandle | undefined
  #leading = false
  /** True once the Lease of an earlier incarnation may be taken. */
  #hasOutlivedPredecessor: boolean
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
    this.#hasOutlivedPredecessor = !options.candidate.isRestart
  }

  /** Whether this candidate believes that it leads. */
  get leading(): boolean {
    return this.#leading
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

  /**
   * Like `stop`, but reads the lease first and waits for the release, as client-go does, so that a renewal in flight cannot
   * make it fail. It calls `onDone` within the renew deadline.
   */
  resign(onDone: () => void): void {
    this.#resignation ??= this.#ctx.run(this.#resign(onDone))
  }

  *#resign(onDone: () => void): Flow<void> {
    const { namespace, name, candidate, renewDeadlineMs } = this.#options
    const deadlineMs = this.#ctx.nowMs + renewDeadlineMs
    const wasLeading = this.#leading
    this.#leading = false
    this.#campaignFlow?.cancel()
    const read = wasLeading ? yield* this.#client.get(resources.leases, { namespace, name }, this.#callOptions(deadlineMs)) : undefined
    if (read?.ok === true && read.value.spec?.holderIdentity === candidate.identity)
      yield* this.#client.update(resources.leases, this.#released(read.value), this.#callOptions(deadlineMs))
    onDone()
  }

  *#campaign(): Flow<void> {
    const { retryPeriodMs, candidate, onStartedLeading, onStoppedLeading } = this.#options
    yield* this.#acquire()
    this.#leading = true
    onStartedLeading(this.#isFailover)
    do yield* sleep('real', retryPeriodMs)
    while (yield* this.#renewBeforeDeadline())
    this.#leading = false
    // Clear the handle first, because the `onStoppedLeading` callback may start a new campaign.
    this.#campaignFlow = undefined
    const isTaken = this.leader !== '' && this.leader !== candidate.identity
    onStoppedLeading(isTaken ? `${this.leader} holds the lease` : 'the lease was not renewed in time')
  }

  *#acquire(): Flow<void> {
    const { retryPeriodMs, renewDeadlineMs, leaseDurationMs, restartWaitMs = leaseDurationMs, candidate } = this.#options
    const backOff = new BackOff({ baseMs: backOffBaseMs, maxMs: retryPeriodMs }, this.#ctx.random)
    while (!(yield* this.#acquireOrRenew(this.#ctx.nowMs + renewDeadlineMs))) {
      if (!this.#isHeldByOther()) {
        // The lease is free but could not be acquired. Retry soon, because its namespace may not exist yet while the cluster starts.
        yield* sleep('real', backOff.nextMs())
      } else if (candidate.isOwn(this.leader)) {
        // The earlier incarnation is known to be dead, so it is safe to let `settled()` and `clock advance` pass this time.
        yield* delay(restartWaitMs)
        this.#hasOutlivedPredecessor = true
      } else {
        backOff.reset()
        yield* sleep('real', Math.min(this.#expiresInMs(), retryPeriodMs * (1 + jitterFactor * this.#ctx.random())))
      }
    }
  }

  /** As in client-go, the deadline counts from the first attempt, and the leader keeps trying even if another candidate holds the lease. */
  *#renewBeforeDeadline(): Flow<boolean> {
    const { retryPeriodMs, renewDeadlineMs } = this.#options
    const deadlineMs = this.#ctx.nowMs + renewDeadlineMs
    while (this.#ctx.nowMs < deadlineMs) {
      const nextAttemptMs = Math.min(this.#ctx.nowMs + retryPeriodMs, deadlineMs)
      if (yield* this.#renew(deadlineMs)) return true
      yield* sleep('real', Math.max(0, nextAttemptMs - this.#ctx.nowMs))
    }
    return false
  }

  /** As in client-go, the leader optimistically updates its cached copy of the lease, and reads the lease only if that write fails. */
  *#renew(deadlineMs: number): Flow<boolean> {
    const isHolder = this.leader === this.#options.candidate.identity
    if (isHolder && (yield* this.#write(this.#observedLease?.lease, deadlineMs))) return true
    return yield* this.#acquireOrRenew(deadlineMs)
  }

  /** Makes one attempt. Returns true if this candidate holds the lease. */
  *#acquireOrRenew(deadlineMs: number): Flow<boolean> {
    const { namespace, name } = this.#options
    if (this.#ctx.nowMs >= deadlineMs) return false
    const read = yield* this.#client.get(resources.leases, { namespace, name }, this.#callOptions(deadlineMs))
    if (read.ok) {
      this.#observe(read.value)
      if (this.#isHeldByOther()) return false
    } else if (read.error.reason !== 'NotFound') {
      this.#ctx.log('lease not read', { name, reason: read.error.reason, message: read.error.message })
      return false
    }
    if (!this.#leading) this.#isFailover = read.ok
    return yield* this.#write(read.ok ? read.value : undefined, deadlineMs)
  }

  /** As in client-go, a request gets half of the renew deadline, so that there is time to try another API server. */
  #callOptions(deadlineMs: number): { readonly timeoutMs: number } {
    return { timeoutMs: Math.min(this.#options.renewDeadlineMs / 2, deadlineMs - this.#ctx.nowMs) }
  }

  /** Writes our identity to the lease if it is unchanged since `old` was read. Creates the lease if `old` is undefined. */
  *#write(old: Lease | undefined, deadlineMs: number): Flow<boolean> {
    const { namespace, name } = this.#options
    if (this.#ctx.nowMs >= deadlineMs) return false
    const options = this.#callOptions(deadlineMs)
    const spec = { ...old?.spec, ...this.#buildLeaseSpec(old && (old.spec ?? {})) }
    const written =
      old === undefined
        ? yield* this.#client.create(resources.leases, { metadata: { namespace, name }, spec }, options)
        : yield* this.#client.update(resources.leases, { ...old, spec }, options)
    if (written.ok) this.#observe(written.value)
    else this.#ctx.log('lease not written', { name, reason: written.error.reason, message: written.error.message })
    return written.ok
  }

  #isHeldByOther(): boolean {
    const { candidate } = this.#options
    if (this.leader === '' || this.leader === candidate.identity) return false
    return candidate.isOwn(this.leader) ? !this.#hasOutlivedPredecessor : this.#expiresInMs() > 0
  }

  #expiresInMs(): number {
    if (this.#observedLease === undefined) return 0
    return this.#observedLease.atMs + (this.#observedLease.lease.spec?.leaseDurationSeconds ?? 0) * 1000 - this.#ctx.nowMs
  }

  #buildLeaseSpec(old: LeaseSpec | undefined): LeaseSpec {
    const { leaseDurationMs } = this.#options
    const { identity } = this.#options.candidate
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

  // This uses `tell` rather than `ask`, because a stopping actor exits before the reply arrives, and a cancelled
  // request might not be carried out.
  #release(): void {
    const lease = this.#observedLease?.lease
    if (lease === undefined) return
    const body = encoder.encode(JSON.stringify(this.#released(lease)))
    this.#ctx.tell(this.#client.apiserver, 'request', { method: 'PUT', path: resourcePath(resources.leases, lease.metadata), body })
  }

  /** As in client-go, a released lease has no holder and expires after one second. */
  #released(lease: Lease): Lease {
    const now = formatMicroTime(this.#ctx.clusterMs)
    const leaseTransitions = lease.spec?.leaseTransitions ?? 0
    return { ...lease, spec: { holderIdentity: '', leaseDurationSeconds: 1, acquireTime: now, renewTime: now, leaseTransitions } }
  }
}
