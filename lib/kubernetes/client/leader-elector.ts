// Elects a leader among several candidates through a coordination.k8s.io Lease, like client-go's leader election.
//
// A standby reads the Lease periodically. It takes over at the first attempt at which the Lease has not changed for its
// duration, on the standby's monotonic clock. A leader stops when its renewals have failed for `renewDeadlineMs`, which
// is sooner if it runs all the time.
//
// As upstream, there is no fencing. A leader that was paused past its Lease works beside its successor until its
// renewals have failed for that long.
//
// The Lease of a holder that is known to be dead also expires on the cluster clock, so that tests need not wait for it.

import {
  ask,
  because,
  type Context,
  delay,
  type Flow,
  type FlowHandle,
  type Ref,
  sleep,
  sleepBeforeRetry,
  unattributed
} from '../../runtime/actor/index.js'
import { assert } from '../../runtime/std/index.js'
import type { Lease, LeaseSpec } from '../kinds/index.js'
import type { Candidate } from '../names/index.js'
import { formatMicroTime, historyNameOf } from '../object/index.js'
import type { ApiClient, ClientContext } from './api-client.js'
import { BackOff } from './back-off.js'
import { attributeLoss, attributeRelease, attributeTakeover } from './election-history.js'
import { EventRecorder } from './event-recorder.js'
import { resourcePath, resources } from './resource.js'
import type { ApiError } from './result.js'

/** The actor of a candidate must handle this message, and pass the exits of other actors to `handleDown`. */
export interface CandidateProtocol {
  /** Returns the identity of the incarnation that runs at this address. */
  identity(): string
}

type ElectorContext = ClientContext & Pick<Context<unknown>, 'monitor'>

export interface ElectionTiming {
  readonly leaseDurationMs?: number // This must be a whole number of seconds.
  readonly renewDeadlineMs?: number
  readonly retryPeriodMs?: number
}

export interface LeaderElectorOptions extends ElectionTiming {
  readonly namespace: string
  readonly name: string
  readonly candidate: Candidate
  /** The source of the LeaderElection Event. Without it, no Event is recorded. */
  readonly component?: string | undefined
  /**
   * Called on becoming leader. `isFailover` is true if there was a previous leader, which may have been an earlier
   * incarnation of this candidate.
   */
  readonly onStartedLeading: (isFailover: boolean) => void
  /**
   * Called on losing leadership, where upstream's components exit. The elector campaigns again only after `start` is
   * called.
   */
  readonly onStoppedLeading: (reason: string) => void
  readonly onNewLeader?: (leader: string) => void
  /** Called when `awaitedHolder` has changed. */
  readonly onAwaitedHolder?: () => void
}

const electionDefaults = { leaseDurationMs: 15_000, renewDeadlineMs: 10_000, retryPeriodMs: 2_000 } as const

const encoder = new TextEncoder()
const backOffBaseMs = 20
const identityTimeoutMs = 1_000
// As in client-go, a candidate's retry period is extended by up to this multiple of the period.
const jitterFactor = 1.2

/** As in client-go, only a change of the spec counts as a renewal. */
const recordOf = ({ spec }: Lease): string => JSON.stringify(spec ?? {})

export class LeaderElector {
  readonly #ctx: ElectorContext
  readonly #client: ApiClient
  readonly #options: LeaderElectorOptions & typeof electionDefaults
  #campaignFlow: FlowHandle | undefined
  #resignation: FlowHandle | undefined
  #leading = false
  /** The errors since the leader last began to renew its Lease. */
  #errors: ApiError[] = []
  /** True while the campaign sleeps between two attempts, and so may be restarted. */
  #isStandingBy = false
  #awaitedHolder = ''
  /** The address of the holder whose exit will be reported. */
  #monitored: string | undefined
  #outwaitFlow: FlowHandle | undefined
  /** The record of a dead holder that has expired on the cluster clock. */
  #outwaitedRecord: string | undefined
  /** `atMs` is when the lease's current record was first observed, on the monotonic clock. */
  #observedLease: { readonly lease: Lease; readonly record: string; readonly atMs: number } | undefined
  #observedLeader = ''
  #isFailover = false
  #hasTried = false
  #acquiredRevision = 0

  constructor(ctx: ElectorContext, client: ApiClient, options: LeaderElectorOptions) {
    const resolved = { ...electionDefaults, ...options } as LeaderElectorOptions & typeof electionDefaults
    assert(resolved.leaseDurationMs > resolved.renewDeadlineMs, 'leaseDuration must be greater than renewDeadline')
    assert(
      resolved.renewDeadlineMs > jitterFactor * resolved.retryPeriodMs,
      'renewDeadline must be greater than retryPeriod*JitterFactor'
    )
    assert(resolved.leaseDurationMs % 1000 === 0, 'a Lease counts whole seconds', {
      leaseDurationMs: resolved.leaseDurationMs
    })
    this.#ctx = ctx
    this.#client = client
    this.#options = resolved
  }

  /** Whether this candidate believes that it leads. */
  get leading(): boolean {
    return this.#leading
  }

  /** The revision at which this candidate last acquired the Lease. Of two leaders, the later one has the higher. */
  get acquiredRevision(): number {
    return this.#acquiredRevision
  }

  get leader(): string {
    return this.#observedLease?.lease.spec?.holderIdentity ?? ''
  }

  /** The holder whose Lease must expire or be released before this candidate can lead, or an empty string. */
  get awaitedHolder(): string {
    return this.#awaitedHolder
  }

  get identity(): string {
    return this.#options.candidate.identity
  }

  get leaseName(): string {
    return this.#options.name
  }

  /** How long ago the Lease expired, if this candidate still believes that it leads. Otherwise the result is 0. */
  get overdueMs(): number {
    if (!this.#leading || this.#observedLease === undefined) return 0
    return Math.max(0, this.#ctx.nowMs - this.#observedLease.atMs - this.#options.leaseDurationMs)
  }

  handleDown(actor: string): void {
    if (actor !== this.#monitored) return
    this.#monitored = undefined
    if (this.#leading) return
    this.#outwaitFlow?.cancel()
    this.#outwaitFlow = this.#ctx.run(this.#outwaitDeadHolder())
  }

  start(): void {
    if (this.#campaignFlow === undefined || this.#campaignFlow.done)
      this.#campaignFlow = this.#ctx.run(this.#campaign())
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
   * Like `stop`, but reads the lease first and waits for the release, as client-go does, so that a renewal in flight
   * cannot make it fail. It calls `onDone` within the renew deadline.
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
    this.#ctx.attribution = attributeRelease(this.#ctx.self)
    const read = wasLeading
      ? yield* this.#client.get(resources.leases, { namespace, name }, this.#callOptions(deadlineMs))
      : undefined
    if (read?.ok === true && read.value.spec?.holderIdentity === candidate.identity)
      yield* this.#client.update(resources.leases, this.#released(read.value), this.#callOptions(deadlineMs))
    onDone()
  }

  *#campaign(): Flow<void> {
    const { retryPeriodMs, candidate, onStartedLeading, onStoppedLeading } = this.#options
    yield* this.#acquire()
    this.#leading = true
    this.#acquiredRevision = Number(this.#observedLease?.lease.metadata.resourceVersion ?? 0)
    this.#outwaitFlow?.cancel()
    this.#recordElection()
    onStartedLeading(this.#isFailover)
    while (yield* this.#renewBeforeDeadline()) yield* sleep('monotonic', retryPeriodMs)
    this.#leading = false
    // Clear the handle first, because the `onStoppedLeading` callback may start a new campaign.
    this.#campaignFlow = undefined
    const isTaken = this.leader !== '' && this.leader !== candidate.identity
    onStoppedLeading(isTaken ? `${this.leader} holds the lease` : 'the lease was not renewed in time')
  }

  /** client-go also records "stopped leading", but the process exits before that Event is sent. */
  #recordElection(): void {
    const { component, candidate } = this.#options
    const lease = this.#observedLease?.lease
    if (component === undefined || lease === undefined) return
    new EventRecorder(this.#ctx, this.#client, { component }).event(
      lease,
      'Normal',
      'LeaderElection',
      `${candidate.identity} became leader`
    )
  }

  *#acquire(): Flow<void> {
    const { retryPeriodMs, renewDeadlineMs, candidate } = this.#options
    const backOff = new BackOff({ baseMs: backOffBaseMs, maxMs: retryPeriodMs }, this.#ctx.random)
    let isClusterStarting = !candidate.isRestart && this.#observedLease === undefined
    while (!(yield* this.#acquireOrRenew(this.#ctx.nowMs + renewDeadlineMs))) {
      const isHeldByOther = this.#isHeldByOther()
      const periodMs = retryPeriodMs * (1 + jitterFactor * this.#ctx.random())
      this.#setAwaitedHolder(isHeldByOther ? this.leader : '')
      if (isHeldByOther) {
        isClusterStarting = false
        this.#followHolder()
        yield* this.#standBy(periodMs)
      } else if (isClusterStarting) {
        // The Lease's namespace may not exist yet.
        yield* sleep('monotonic', backOff.nextMs())
      } else yield* sleepBeforeRetry(periodMs)
    }
    this.#setAwaitedHolder('')
  }

  *#standBy(waitMs: number): Flow<void> {
    this.#isStandingBy = true
    try {
      yield* sleep('monotonic', waitMs)
    } finally {
      this.#isStandingBy = false
    }
  }

  #setAwaitedHolder(holder: string): void {
    if (holder === this.#awaitedHolder) return
    this.#awaitedHolder = holder
    this.#options.onAwaitedHolder?.()
  }

  /** Makes sure that this candidate learns when the holder is dead, if the holder runs in this process. */
  #followHolder(): void {
    const address = this.#options.candidate.addressOf(this.leader)
    if (address === undefined || address === this.#monitored || this.#outwaitFlow?.done === false) return
    if (address === this.#ctx.self) this.#outwaitFlow = this.#ctx.run(this.#outwaitDeadHolder())
    else {
      this.#monitored = address
      this.#ctx.monitor(address)
    }
  }

  /**
   * Waits for a dead holder's Lease on the cluster clock, beside the campaign, so that `settled()` can
   * pass that time. This cannot depose a live leader, because it applies only to a record that was read before its
   * holder was found dead.
   */
  *#outwaitDeadHolder(): Flow<void> {
    const { namespace, name, retryPeriodMs, renewDeadlineMs } = this.#options
    const read = yield* this.#client.get(
      resources.leases,
      { namespace, name },
      this.#callOptions(this.#ctx.nowMs + renewDeadlineMs)
    )
    if (!read.ok) return
    const holder = read.value.spec?.holderIdentity ?? ''
    if (holder !== '' && !(yield* this.#isDead(holder))) return
    const durationMs = (read.value.spec?.leaseDurationSeconds ?? 0) * 1000
    const attemptMsMax = retryPeriodMs * (1 + jitterFactor)
    // Polling can be late by one attempt in seeing the last renewal, and by another in seeing the expiry.
    const lateMs = 2 * attemptMsMax
    // A released Lease only has to wait for the next attempt.
    yield* delay(holder === '' ? attemptMsMax : durationMs + lateMs)
    this.#outwaitedRecord = recordOf(read.value)
    if (!this.#isStandingBy) return
    this.#campaignFlow?.cancel()
    this.start()
  }

  /** A holder that is paused, cut off or without power does not respond, and so counts as alive. */
  *#isDead(holder: string): Flow<boolean> {
    const { candidate } = this.#options
    const address = candidate.addressOf(holder)
    if (address === undefined || holder === candidate.identity) return false
    if (address === this.#ctx.self) return true
    const reply = yield* ask(address as Ref<CandidateProtocol>, identityTimeoutMs, 'identity')
    return reply.ok ? reply.value !== holder : reply.error.code === 'unreachable'
  }

  /**
   * As in client-go, the deadline counts from the first attempt, and the leader keeps trying even if another candidate
   * holds the lease.
   */
  *#renewBeforeDeadline(): Flow<boolean> {
    const { retryPeriodMs, renewDeadlineMs, candidate } = this.#options
    const deadlineMs = this.#ctx.nowMs + renewDeadlineMs
    this.#errors = []
    while (this.#ctx.nowMs < deadlineMs) {
      const nextAttemptMs = Math.min(this.#ctx.nowMs + retryPeriodMs, deadlineMs)
      if (yield* this.#renew(deadlineMs)) return true
      yield* sleep('monotonic', Math.max(0, nextAttemptMs - this.#ctx.nowMs))
    }
    const lease = this.#observedLease?.lease as Lease
    const why = attributeLoss(lease, candidate, {
      errors: this.#errors,
      deadlineMs: renewDeadlineMs,
      forMs: this.#ctx.nowMs - deadlineMs + renewDeadlineMs
    })
    this.#ctx.recordDecision(historyNameOf(lease), 'gave up {} and exited', why)
    return false
  }

  /**
   * As in client-go, the leader optimistically updates its cached copy of the lease, and reads it only if that has
   * expired or the write fails.
   */
  *#renew(deadlineMs: number): Flow<boolean> {
    const isHolder = this.leader === this.#options.candidate.identity
    if (isHolder && this.#expiresInMs() > 0 && (yield* this.#write(this.#observedLease?.lease, deadlineMs))) return true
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
      if (this.#leading) this.#errors.push(read.error)
      return false
    }
    if (!this.#leading) this.#isFailover = read.ok
    const old = read.ok ? read.value : undefined
    const why = this.#leading ? unattributed : attributeTakeover(old, this.#options.candidate, this.#hasTried)
    this.#hasTried = true
    return yield* because(this.#ctx, why, this.#write(old, deadlineMs))
  }

  /** As in client-go, a request gets half of the renew deadline, so that there is time for a second attempt. */
  #callOptions(deadlineMs: number): { readonly timeoutMs: number } {
    return { timeoutMs: Math.min(this.#options.renewDeadlineMs / 2, deadlineMs - this.#ctx.nowMs) }
  }

  /**
   * Writes our identity to the lease if it is unchanged since `old` was read. Creates the lease if `old` is undefined.
   */
  *#write(old: Lease | undefined, deadlineMs: number): Flow<boolean> {
    const { namespace, name } = this.#options
    if (this.#ctx.nowMs >= deadlineMs) return false
    const options = this.#callOptions(deadlineMs)
    const spec = this.#buildLeaseSpec(old && (old.spec ?? {}))
    const written =
      old === undefined
        ? yield* this.#client.create(resources.leases, { metadata: { namespace, name }, spec }, options)
        : yield* this.#client.update(resources.leases, { ...old, spec }, options)
    if (written.ok) this.#observe(written.value)
    else this.#ctx.log('lease not written', { name, reason: written.error.reason, message: written.error.message })
    if (!written.ok && this.#leading) this.#errors.push(written.error)
    return written.ok
  }

  #isHeldByOther(): boolean {
    const { candidate } = this.#options
    if (this.leader === '' || this.leader === candidate.identity) return false
    if (candidate.isOwn(this.leader) && !candidate.isRestart) return false
    return this.#expiresInMs() > 0 && this.#observedLease?.record !== this.#outwaitedRecord
  }

  #expiresInMs(): number {
    if (this.#observedLease === undefined) return 0
    return (
      this.#observedLease.atMs + (this.#observedLease.lease.spec?.leaseDurationSeconds ?? 0) * 1000 - this.#ctx.nowMs
    )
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
    const record = recordOf(lease)
    const atMs = this.#observedLease?.record === record ? this.#observedLease.atMs : this.#ctx.nowMs
    this.#observedLease = { lease, record, atMs }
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
    const path = resourcePath(resources.leases, lease.metadata)
    this.#ctx.tell(this.#client.connection.apiserver, 'request', {
      method: 'PUT',
      path,
      body,
      why: attributeRelease(this.#ctx.self)
    })
  }

  /** As in client-go, a released lease has no holder and expires after one second. */
  #released(lease: Lease): Lease {
    const now = formatMicroTime(this.#ctx.clusterMs)
    const leaseTransitions = lease.spec?.leaseTransitions ?? 0
    return {
      ...lease,
      spec: { holderIdentity: '', leaseDurationSeconds: 1, acquireTime: now, renewTime: now, leaseTransitions }
    }
  }
}
