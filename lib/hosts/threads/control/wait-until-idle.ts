// Waits until a cluster is idle, and skips the delays that pods are waiting for and the back-off of informers.
//
// Messages in flight, open or throttled requests and runnable threads are certain signs of work, and are waited for. An
// actor's short timer is probably a retry, and is waited for while objects still change. The timers of external
// programs are invisible, so only a quiet period covers them. A delay is skipped only when everything is quiet, so that
// all components have seen the state before it.
//
// The API servers report each request. So we do not poll the threads while requests keep coming, and a request ends a
// quiet period at once. Only running programs and actors' timers, which produce no notification, are polled.
//
// Real containers do not follow the cluster's clock, and advancing it would use up their probes and grace periods. With
// them, a delay that could be skipped only by advancing the clock passes in real time.

import { setTimeout as sleep } from 'node:timers/promises'
import type { RecordedRequest, ServerProtocol } from '../../../kubernetes/apiserver/index.js'
import { type Activity, type BriefWait, preciseJumpMs, type Ref } from '../../../runtime/actor/index.js'
import { busyDetectionWarning, isProgramBusy } from '../../../runtime/platform/index.js'
import { confirmActivity, sampleActivity } from '../../../runtime/threads/index.js'
import type { ClusterInfo } from '../read-only-cluster-views.js'
import type { ClockFollowers } from './clock-follower-coordinator.js'
import type { RequestHistory } from './request-history.js'

export interface SettleParams {
  readonly quietMs: number
  /** After this long the call returns `busy`, unless a quiet period has already started. */
  readonly forMs: number
  readonly skipWaits: boolean
  /** The programs to wait for. Each pid is the leader of a process group. */
  readonly programs: readonly { readonly user: string; readonly pid: number }[]
}

export type SettleReply = { readonly revision: number; readonly busy?: never } | { readonly busy: readonly string[] }

type Delay = NonNullable<Activity['delay']>

interface ActivityCheck {
  readonly busy: readonly string[]
  readonly delay?: Delay | undefined
  readonly isBackingOff?: boolean
}

const pollMs = 10
/** While the cluster is busy, polling backs off to this interval, so that it takes little CPU away from the work. */
const pollMsMax = 80
/** Requests that are less than this far apart belong to one burst. */
const burstGapMs = 10
/** The longest polling interval while the cluster is idle. */
const idlePollMsMax = 250
/**
 * The quiet period before a delay is skipped. If it is too short, a component misses an intermediate state, as can
 * happen in a real cluster.
 */
const quietBeforeSkipMs = 40
/** A quiet period that started before the deadline gets this much extra time to complete. */
const overtimeMs = 1_000
/**
 * A component that retries or polls for this long while nothing changes is assumed to be stuck, and stops counting as
 * busy.
 */
const retryWaitMsMax = 2_000
/** A longer delay is assumed to be something that the test wants to observe, and is not skipped. */
const delayMsMax = 300_000
/** Delays that end within this time of the first are skipped with it. */
const skipBatchMs = 500
/** The limit on consecutive skips that change nothing, as when a kubelet polls for a volume that is never attached. */
const ineffectiveSkipsMax = 10
/**
 * An informer recovers after two waits, for its watch and for its list. One that fails for good must not keep the
 * cluster busy.
 */
export const backOffSkipsMax = 4
const callTimeoutMs = 2_000
const administrator = 'kubernetes-admin'
/**
 * Requests for these resources are not activity. Leases are written all the time, and Events only report other work.
 */
const background = ['leases', 'events']

export interface SettlingCluster extends ClusterInfo {
  readonly history: RequestHistory
  followers: ClockFollowers | undefined
  beforeClockMoves(): Promise<void>
}

const settlers = new WeakMap<SettlingCluster, Settler>()

export function settle(cluster: SettlingCluster, params: SettleParams): Promise<SettleReply> {
  const settler = settlers.getOrInsertComputed(cluster, () => new Settler(cluster))
  return settler.settle(params)
}

/** The state persists between calls, so that many short calls behave like one long call. */
class Settler {
  readonly #cluster: SettlingCluster
  /** The calls that are waiting out a quiet period. */
  readonly #sleepers = new Set<() => void>()
  #lastRequestMs = 0
  #lastActivity = { atMs: 0, description: '' }
  #retriesSinceMs: number | undefined
  #ineffectiveSkips = 0
  #backOffSkips = 0
  /** The last time that a check found the cluster idle, or that a call started. */
  #lastIdleMs = 0

  constructor(cluster: SettlingCluster) {
    this.#cluster = cluster
    cluster.history.listen(request => this.#handleRequest(request))
  }

  async settle({ quietMs, forMs, skipWaits, programs }: SettleParams): Promise<SettleReply> {
    const untilMs = performance.now() + forMs
    let sinceMs: number | undefined // The start of the current quiet period.
    let neededMs = quietMs
    this.#lastIdleMs = performance.now()
    for (;;) {
      const quietForMs = sinceMs === undefined ? -1 : performance.now() - sinceMs
      const check = await this.#checkActivity(programs, quietForMs >= quietMs, quietForMs >= neededMs)
      const delay = skipWaits ? check.delay : undefined
      const isInterrupted = sinceMs !== undefined && this.#lastActivity.atMs >= sinceMs
      const busy = check.busy.length === 0 && isInterrupted ? [this.#lastActivity.description] : check.busy
      if (isInterrupted) sinceMs = undefined
      const endMs = sinceMs === undefined ? untilMs : Math.max(untilMs, sinceMs + neededMs + overtimeMs)
      if (busy.length > 0 && performance.now() >= endMs) return { busy }
      if (check.busy.length > 0) {
        await (sinceMs === undefined ? this.#waitWhileRetrying(endMs) : this.#waitForPauseInTurns())
        continue
      }
      this.#lastIdleMs = performance.now()
      sinceMs ??= this.#lastIdleMs
      neededMs = delay === undefined && check.isBackingOff !== true ? quietMs : Math.min(quietMs, quietBeforeSkipMs)
      // Add a millisecond, because a timer that fires slightly early would cost another check.
      const remainingMs = Math.max(0, Math.ceil(sinceMs + neededMs - performance.now())) + 1
      if (isInterrupted || quietForMs < neededMs) await this.#quietFor(Math.min(idlePollMsMax, remainingMs), untilMs)
      else if (check.isBackingOff === true) {
        if (!(await this.#skipBackOffs())) return { busy: ['no apiserver is ready'] }
      } else if (delay !== undefined) await this.#skip(delay)
      else {
        this.#backOffSkips = 0
        const revision = await this.#revision()
        return revision === undefined ? { busy: ['no apiserver is ready'] } : { revision }
      }
    }
  }

  #handleRequest({ user, verb, resource, changed }: RecordedRequest): void {
    if (background.includes(resource)) return
    // The test's own reads, such as those of `client.until`, are not activity.
    if (user === administrator && ['get', 'list', 'watch'].includes(verb)) return
    this.#recordActivity(`${user} asks to ${verb} ${resource}`)
    this.#lastRequestMs = performance.now()
    for (const wake of this.#sleepers) wake()
    if (!changed) return
    this.#retriesSinceMs = undefined
    this.#ineffectiveSkips = 0
  }

  /** Sleeps for `ms`. If a request arrives first, it returns when the burst of requests ends, or at `untilMs`. */
  async #quietFor(ms: number, untilMs: number): Promise<void> {
    await new Promise<void>(resolve => {
      const wake = (): void => {
        clearTimeout(timer)
        this.#sleepers.delete(wake)
        resolve()
      }
      const timer = setTimeout(wake, ms)
      this.#sleepers.add(wake)
    })
    const remainingMs = (): number => Math.min(this.#lastRequestMs + burstGapMs, untilMs) - performance.now()
    while (remainingMs() >= 1) await sleep(remainingMs())
  }

  /** Records activity, which restarts the quiet period. */
  #recordActivity(description: string): ActivityCheck {
    this.#lastActivity = { atMs: performance.now(), description }
    return { busy: [description] }
  }

  /**
   * Checks what is still busy. Only a check that may be the last one needs to be exact. Open requests are only checked
   * at the end of a quiet period, because any that finish earlier are reported to us.
   */
  async #checkActivity(programs: SettleParams['programs'], isExact: boolean, isAtEnd: boolean): Promise<ActivityCheck> {
    const { runtime, history } = this.#cluster
    const running = await findBusyProgram(programs)
    if (running !== undefined) return this.#recordActivity(`${running.user} is running`)
    const starting = this.#realNodes().find(node => Number(runtime.facts.of(`${node}/runc`)?.working) > 0)
    if (starting !== undefined) return this.#recordActivity(`${starting} pulls images, or starts or stops containers`)
    if (this.#isStartingMock()) return this.#recordActivity('a mock is starting')
    const activity = await (isExact ? confirmActivity : sampleActivity)(runtime.where)
    const { isMoving, waits, delay, isBackingOff, throttled } = activity
    if (isMoving) return { busy: ['messages are in flight between components'] }
    if (throttled !== undefined) return this.#recordActivity(`${throttled} waits for its rate limit`)
    if (delay?.isSkippable === true && delay.inMs <= 0) {
      await runtime.skipDelays(0)
      return this.#recordActivity('a controller starts')
    }
    const retrying = this.#retrying(waits)
    if (retrying.length > 0) return { busy: retrying }
    const open = isAtEnd ? await history.open({}).catch((error: Error) => error.message) : []
    if (typeof open === 'string') return { busy: [open] }
    const served = open.filter(({ state, resource }) => state === 'serving' && !background.includes(resource))
    const busy = served.map(({ user, verb, resource }) => `${user} asks to ${verb} ${resource}`)
    return {
      busy,
      isBackingOff: isBackingOff && this.#backOffSkips < backOffSkipsMax,
      delay:
        delay !== undefined && delay.inMs <= delayMsMax && this.#ineffectiveSkips < ineffectiveSkipsMax
          ? delay
          : undefined
    }
  }

  #isStartingMock(): boolean {
    const { config, topology, runtime } = this.#cluster
    return (
      config.runtime === 'stand-in' &&
      topology.machines.some(({ name }) => Number(runtime.facts.of(`${name}/shim`)?.startingMocks) > 0)
    )
  }

  #realNodes(): readonly string[] {
    const { config, topology } = this.#cluster
    return config.runtime === 'runc' ? topology.machines.map(({ name }) => name) : []
  }

  #retrying(waits: readonly BriefWait[]): string[] {
    const addresses = new Set(waits.filter(isWork).map(({ address }) => address))
    this.#retriesSinceMs = addresses.size === 0 ? undefined : (this.#retriesSinceMs ?? performance.now())
    const isStuck = this.#retriesSinceMs !== undefined && performance.now() - this.#retriesSinceMs > retryWaitMsMax
    return isStuck ? [] : [...addresses].map(address => `${address} is busy`)
  }

  /**
   * While an actor waits briefly, as it does to delay a response, the programs need no checks, which are the costly
   * part.
   */
  async #waitWhileRetrying(untilMs: number): Promise<void> {
    const isRetrying = async (): Promise<boolean> =>
      this.#retriesSinceMs !== undefined && (await this.#checkActivity([], false, false)).busy.length > 0
    do await this.#waitForPauseInTurns()
    while (performance.now() < untilMs && (await isRetrying()))
  }

  /**
   * Waits for a moment in which no actor takes a turn. Reading the turn counters is cheap, whereas a full check wakes
   * every thread.
   */
  async #waitForPauseInTurns(): Promise<void> {
    const { where } = this.#cluster.runtime
    const untilMs = performance.now() + idlePollMsMax
    for (let before: number | undefined; before !== where.turns && performance.now() < untilMs;) {
      before = where.turns
      await sleep(Math.min(pollMsMax, pollMs + (performance.now() - this.#lastIdleMs) / 10))
    }
  }

  async #skip({ inMs, isSkippable }: Delay): Promise<void> {
    const { runtime, config } = this.#cluster
    const isReal = !isSkippable && config.runtime === 'runc'
    if (!isReal || inMs <= idlePollMsMax) this.#ineffectiveSkips++
    if (isSkippable) await runtime.skipDelays(inMs + skipBatchMs)
    else if (isReal) await sleep(Math.min(inMs, idlePollMsMax))
    else {
      await this.#cluster.beforeClockMoves()
      const { followers } = this.#cluster
      await (followers?.hasFollowers
        ? followers.skip({ ms: inMs, stepMsMax: 1_000, forMs: overtimeMs })
        : runtime.jumpTimeOfDay(Math.max(0, inMs), preciseJumpMs))
    }
    await this.#waitForPauseInTurns()
    this.#recordActivity('pods are starting or stopping')
  }

  /** Returns false if no API server is ready, because a retry would then fail. */
  async #skipBackOffs(): Promise<boolean> {
    if ((await this.#revision()) === undefined) return false
    this.#backOffSkips++
    await this.#cluster.runtime.skipBackOffs()
    await this.#waitForPauseInTurns()
    this.#recordActivity('informers are retrying')
    return true
  }

  async #revision(): Promise<number | undefined> {
    const { runtime, topology } = this.#cluster
    for (const { actor, address } of topology.machines.flatMap(({ children }) => children)) {
      const reply =
        actor === 'apiserver' ? await runtime.call(address as Ref<ServerProtocol>, callTimeoutMs, 'fresh') : undefined
      if (reply?.ok === true) return reply.value.revision
    }
    await sleep(pollMs)
    return undefined
  }
}

let hasWarned = false

async function findBusyProgram(
  programs: SettleParams['programs']
): Promise<SettleParams['programs'][number] | undefined> {
  const states = await Promise.all(programs.map(({ pid }) => isProgramBusy(pid)))
  if (states.includes(undefined) && !hasWarned) {
    hasWarned = true
    process.emitWarning(busyDetectionWarning(), 'KabukiWarning') // `startCluster` passes warnings of this type on.
  }
  return programs[states.indexOf(true)]
}

/** A store member's `wake` timer sends Raft heartbeats forever, so it does not count as work. */
const isWork = ({ name }: BriefWait): boolean => name !== 'wake'
