// Moves the cluster's clock together with the programs that follow it.
//
// The clock moves only while the cluster and all of these programs are idle, with nothing in flight between them. So no
// request times out because of a step, and a leader renews its Lease after each step before anyone can find it expired.

import type { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import type { RecordedRequest } from '../../../kubernetes/apiserver/index.js'
import { type AdvancePlan, type BriefWait, jumpMsMax } from '../../../runtime/actor/index.js'
import {
  type CloseLocalSocket,
  fitsSocketPath,
  hasUnixSockets,
  isRunnable,
  listenOnLocalSocket
} from '../../../runtime/platform/index.js'
import {
  type AdvanceOptions,
  type AdvanceOutcome,
  confirmActivity,
  flushSocketReads
} from '../../../runtime/threads/index.js'
import type { ClusterActors } from '../read-only-cluster-views.js'
import { chooseStepMs } from './clock-step-size.js'
import { ClockFollower, type FollowingProgram } from './connect-program-to-clock.js'
import type { RequestHistory } from './request-history.js'

interface FollowedCluster extends ClusterActors {
  readonly history: RequestHistory
  beforeClockMoves(): Promise<void>
}

export type FollowParams =
  | ({ readonly action: 'listen'; readonly socket: string } & Omit<FollowingProgram, 'isPaused'>)
  | { readonly action: 'ask' | 'pause' | 'resume' | 'close'; readonly user: string }

export interface SkipParams {
  readonly ms: number
  readonly stepMsMax: number
  /** The real time after which the call returns what it has skipped so far. */
  readonly forMs?: number
  /** The `steps` of the previous reply, if this call continues that one. */
  readonly steps?: number
  /**
   * The API user names of the programs that must follow the clock. The call returns as soon as one of them does not.
   */
  readonly users?: readonly string[]
  /**
   * If set, the call returns after the first API request that is not routine. Lease renewals, for example, are routine.
   */
  readonly untilRequest?: boolean
}

export interface SkipReply {
  readonly skippedMs: number
  readonly steps: number
}

/** An advance passes the components' retries. A skip moves only the time of day, and so has to wait for them. */
type Purpose = 'advance' | 'skip'

/** A standby takes over a Lease that it has not seen change for 15 s, so it must see several renewals in that time. */
const replicaStepMsMax = 2_000
const busyMsMax = 30_000
/** A component that retries for this long while nothing changes is assumed to be stuck, and stops counting as busy. */
const retryWaitMsMax = 2_000
const pollMsMax = 50
/** How long an advance waits for what the programs do after its last step. */
const consequencesMsMax = 2_000
/** An advance that is not continued within this time has been stopped. */
const abandonedAfterMs = 2_000
/** A sleep is skipped in steps of at most a hundredth of its length, or one second if that is longer. */
const stepsPerSleep = 100
const sleepStepMsMin = 1_000

export class ClockFollowers {
  readonly #cluster: FollowedCluster
  readonly #programs = new Map<string, { readonly program: FollowingProgram; readonly close: CloseLocalSocket }>()
  readonly #followers = new Set<ClockFollower>()
  #queueTail: Promise<unknown> = Promise.resolve()
  #requests = 0
  /** The cluster time of the last request that was not routine, or of the last new follower's connection. */
  #requestedAtMs = 0
  #retriesSinceMs: number | undefined
  #delayMs: number | undefined
  #abandonedTimer: NodeJS.Timeout | undefined
  #lastAdvance = { fromMs: 0, steps: 0 }

  constructor(cluster: FollowedCluster) {
    this.#cluster = cluster
    cluster.history.listen(request => this.#handleRequest(request))
  }

  get hasFollowers(): boolean {
    return this.#followers.size > 0
  }

  /** Resolves to whether a process of the program follows the clock. */
  async handleAction(params: FollowParams): Promise<boolean> {
    const entry = this.#programs.get(params.user)
    if (params.action === 'listen') await this.#listen(params.socket, { ...params, isPaused: false })
    else if (entry !== undefined && params.action === 'close') {
      void entry.close()
      this.#programs.delete(params.user)
    } else if (entry !== undefined && params.action !== 'ask') entry.program.isPaused = params.action === 'pause'
    return this.#follows(params.user)
  }

  /** Sends the current time to every program, for example after the clock was set back. */
  async synchronize(): Promise<void> {
    await Promise.all([...this.#followers].map(follower => follower.catchUp(this.#aheadMs, true)))
  }

  /** Continues an advance. Real time passes while a program is busy. */
  advance(plan: AdvancePlan, options: AdvanceOptions): Promise<AdvanceOutcome> {
    return this.#enqueue(() => this.#advance(plan, options))
  }

  /**
   * Moves only the cluster's time of day, so that a request that an API rule holds does not time out. Rejects if the
   * cluster or a program is never idle, unless `forMs` expires first.
   */
  skip(params: SkipParams): Promise<SkipReply> {
    return this.#enqueue(() => this.#skip(params, skippedMs => params.ms - skippedMs))
  }

  close(): void {
    for (const { close } of this.#programs.values()) void close()
    for (const follower of this.#followers) follower.close()
  }

  async #listen(socket: string, program: FollowingProgram): Promise<void> {
    // On Unix, the Go client needs a real socket.
    if (hasUnixSockets && !fitsSocketPath(socket))
      throw new Error(`the path ${socket} is too long for a socket: set a shorter TMPDIR`)
    const close = await listenOnLocalSocket(socket, connection => this.#accept(connection, program), {
      isBackground: true
    })
    this.#programs.set(program.user, { program, close })
  }

  #accept(connection: Socket, program: FollowingProgram): void {
    if (this.#cluster.runtime.clock.scale !== 1) return void connection.destroy()
    // If the clock cannot move, the test sleeps in real time.
    const onSleep = (): void => void this.#enqueue(() => this.#skipSleep(follower)).catch(() => undefined)
    const follower = new ClockFollower(connection.unref(), program, onSleep)
    program.isPaused = false
    this.#followers.add(follower)
    this.#requestedAtMs = this.#cluster.runtime.clock.nowMs()
    connection.on('close', () => this.#followers.delete(follower))
    void follower.catchUp(this.#aheadMs, true)
  }

  /** Skips a Go test's sleep. A test that is not idle gets no error, but sleeps in real time until it becomes idle. */
  async #skipSleep(follower: ClockFollower): Promise<void> {
    const remainingMs = (): number =>
      this.#followers.has(follower) ? follower.sleepsUntilMs - follower.timers.latest.nowMs : 0
    await this.#cluster.beforeClockMoves()
    while (this.#followers.has(follower) && (await follower.poll()) === 'busy') await sleep(pollMsMax)
    const stepMsMax = Math.max(sleepStepMsMin, remainingMs() / stepsPerSleep)
    while (remainingMs() > 0 && !this.#cluster.isStopping)
      await this.#skip({ stepMsMax }, remainingMs).catch(() => sleep(pollMsMax))
  }

  async #advance(
    start: AdvancePlan,
    { forMs = Number.POSITIVE_INFINITY, ...options }: AdvanceOptions
  ): Promise<AdvanceOutcome> {
    const { runtime } = this.#cluster
    const endMs = performance.now() + forMs
    const isOver = (): boolean => runtime.clock.nowMs() >= start.untilMs || performance.now() >= endMs
    let plan = start
    let skippedMs = 0
    clearTimeout(this.#abandonedTimer)
    if (this.#lastAdvance.fromMs !== plan.fromMs) this.#lastAdvance = { fromMs: plan.fromMs, steps: 0 }
    while ((await this.#untilIdle(isOver, 'advance')) && !isOver()) {
      const untilMs = runtime.clock.nowMs() + this.#chooseStepMs(this.#lastAdvance.steps++, jumpMsMax(plan))
      const outcome = await runtime.continueAdvance(plan, { ...options, untilMs, forMs, ignoresClients: true })
      for (const follower of this.#followers) follower.behindMs += outcome.skippedMs
      plan = outcome.plan
      skippedMs += outcome.skippedMs
      await this.#catchUp()
    }
    if (runtime.clock.nowMs() >= plan.untilMs) await this.#finishAdvance()
    else this.#abandonedTimer = setTimeout(() => this.#forceCatchUp(), abandonedAfterMs).unref()
    return { plan, skippedMs }
  }

  async #finishAdvance(): Promise<void> {
    const endMs = performance.now() + consequencesMsMax
    await this.#untilIdle(() => performance.now() >= endMs, 'advance')
    this.#forceCatchUp()
  }

  async #skip(params: Omit<SkipParams, 'ms'>, remainingMs: (skippedMs: number) => number): Promise<SkipReply> {
    const { runtime } = this.#cluster
    const { forMs = Number.POSITIVE_INFINITY, users = [], untilRequest = false } = params
    const [untilMs, requests] = [performance.now() + forMs, this.#requests]
    const shouldStop = (): boolean =>
      performance.now() >= untilMs ||
      (untilRequest && this.#requests !== requests) ||
      !users.every(user => this.#follows(user))
    let skippedMs = 0
    let { steps = 0 } = params
    for (; (await this.#untilIdle(shouldStop, 'skip')) && remainingMs(skippedMs) > 0 && !shouldStop(); steps++) {
      const stepMs = Math.min(remainingMs(skippedMs), this.#chooseStepMs(steps, params.stepMsMax))
      // A process that connects during the step gets the new time at once.
      for (const follower of this.#followers) follower.behindMs += stepMs
      await runtime.jumpTimeOfDay(stepMs)
      await this.#catchUp()
      skippedMs += stepMs
    }
    this.#forceCatchUp()
    return { skippedMs, steps }
  }

  #chooseStepMs(steps: number, limitMs: number): number {
    const stepMsMax = this.#hasReplicas ? Math.min(replicaStepMsMax, limitMs) : limitMs
    const quietMs = this.#cluster.runtime.clock.nowMs() - this.#requestedAtMs
    const timerSets = this.#unpaused.map(({ timers }) => timers.latest)
    return chooseStepMs({ quietMs, steps, stepMsMax }, timerSets, this.#delayMs)
  }

  /** A paused program reads this command when it resumes. */
  #forceCatchUp(): void {
    for (const follower of this.#followers) if (follower.behindMs > 0) void follower.catchUp(this.#aheadMs, true)
  }

  async #catchUp(): Promise<void> {
    const behind = this.#unpaused.filter(({ behindMs }) => behindMs > 0)
    await Promise.all(behind.map(follower => follower.catchUp(this.#aheadMs, false)))
  }

  /**
   * Waits until everything is idle. Resolves to false if `shouldStop` ended the wait. A skip never resolves while the
   * clock of an unpaused program lags behind the cluster's.
   */
  async #untilIdle(shouldStop: () => boolean, purpose: Purpose): Promise<boolean> {
    for (const startedMs = performance.now(); ;) {
      const busy = await this.#findBusy(purpose)
      const waitedMs = performance.now() - startedMs
      const isBehind = this.#unpaused.some(({ behindMs }) => behindMs > 0)
      if (busy === undefined && !isBehind) return true
      if ((!isBehind || purpose === 'advance') && shouldStop()) return false
      if (busy === undefined) await this.#catchUp()
      else await sleep(Math.min(pollMsMax, waitedMs / 8))
      if (waitedMs < busyMsMax || purpose === 'advance') continue
      await this.synchronize()
      throw new Error(
        `the clock moves only while everything is idle, but ${busy ?? 'a program'} has been busy for ${busyMsMax / 1_000} s`
      )
    }
  }

  /**
   * Returns the name of a busy program or component, if there is one. It checks along the path of a message: from the
   * programs through their relays to the cluster, and back. A message that was in flight at the first poll has, by the
   * second, changed a program's transfer counter or made its receiver busy.
   */
  async #findBusy(purpose: Purpose): Promise<string | undefined> {
    const { where } = this.#cluster.runtime
    const followers = this.#unpaused
    const findBusyUser = async (isBusy: (state: string) => boolean): Promise<string | undefined> => {
      const states = await Promise.all(followers.map(follower => follower.poll()))
      return followers[states.findIndex(isBusy)]?.program.user
    }
    const relaying = (): string | undefined =>
      followers.find(({ program }) => program.relays.some(pid => isRunnable(`/proc/${pid}`)))?.program.user
    const before = (await findBusyUser(state => state === 'busy')) ?? relaying()
    if (before !== undefined) return before
    await flushSocketReads(where)
    const { isMoving, waits, delay, throttled } = await confirmActivity(where)
    if (isMoving) return 'the cluster'
    this.#delayMs = delay?.inMs
    const waiting = purpose === 'skip' ? (throttled ?? this.#findRetrying(waits)) : undefined
    if (waiting !== undefined) return waiting
    return (
      relaying() ??
      (await findBusyUser(state => state !== 'idle')) ??
      (this.#unpaused.length > followers.length ? 'a new process' : undefined)
    )
  }

  #findRetrying(waits: readonly BriefWait[]): string | undefined {
    // A store member's timer `wake` sends Raft's heartbeats, which never end.
    const retrying = waits.find(({ name }) => name !== 'wake')
    this.#retriesSinceMs = retrying && (this.#retriesSinceMs ?? performance.now())
    return performance.now() - (this.#retriesSinceMs ?? 0) < retryWaitMsMax ? retrying?.address : undefined
  }

  /**
   * Records a request as activity unless it is routine. Kubelets and leaders send requests all the time, and a test may
   * poll.
   */
  #handleRequest({ user, groups, resource, changed }: RecordedRequest): void {
    if (resource === 'leases' || resource === 'events' || (resource === 'nodes' && user.startsWith('system:node:')))
      return
    const isFromFollower = this.#programs.values().some(({ program }) => groups.includes(program.group))
    if (!changed && !isFromFollower) return
    if (changed) this.#retriesSinceMs = undefined
    this.#requests++
    this.#requestedAtMs = this.#cluster.runtime.clock.nowMs()
  }

  #follows(user: string): boolean {
    return this.#followers.values().some(({ program }) => program.user === user)
  }

  get #unpaused(): ClockFollower[] {
    return [...this.#followers].filter(({ program }) => !program.isPaused)
  }

  get #hasReplicas(): boolean {
    const programs = new Set(this.#unpaused.map(({ program }) => program))
    return new Set([...programs].map(({ group }) => group)).size < programs.size
  }

  get #aheadMs(): number {
    return this.#cluster.runtime.clock.nowMs() - Date.now()
  }

  #enqueue<V>(work: () => Promise<V>): Promise<V> {
    const done = this.#queueTail.then(work)
    this.#queueTail = done.catch(() => undefined)
    return done
  }
}
