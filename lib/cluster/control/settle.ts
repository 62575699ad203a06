// Waits until a cluster is idle, and skips the delays that pods are waiting for.
//
// Messages in flight, open requests and runnable threads are certain signs of work, and are always waited for. An
// actor's short timer is probably a retry, and is waited for while objects still change. The timers of external
// programs are invisible, so only a quiet period covers them. A delay is skipped only when everything is quiet, so that
// all components have seen the state before it.
//
// The API servers report each request. So we do not poll the threads while requests keep coming, and a request ends a
// quiet period at once. Only running programs and actors' timers, which produce no notification, are polled.
//
// Real containers do not follow the cluster's clock, and advancing it would use up their probes and grace periods. With
// them, delays are not skipped.

import { setTimeout as sleep } from 'node:timers/promises'
import type { RecordedRequest, ServerProtocol } from '../../kubernetes/apiserver/index.js'
import type { Activity, BriefWait, Ref } from '../../runtime/actor/index.js'
import { glance, survey } from '../../runtime/threads/index.js'
import type { ClusterInfo } from '../cluster-info.js'
import type { Followers } from './followers.js'
import type { History } from './history.js'
import { ProcessGroups } from './process-groups.js'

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

interface Look {
  readonly busy: readonly string[]
  readonly delay?: Delay | undefined
}

const lookMs = 10
/** While the cluster is busy, polling backs off to this interval, so that it takes little CPU away from the work. */
const lookMsMax = 80
/** Requests that are less than this far apart belong to one burst. */
const pauseMs = 10
/** The longest polling interval while the cluster is idle. */
const silenceMsMax = 250
/**
 * The quiet period before a delay is skipped. If it is too short, a component misses an intermediate state, as can
 * happen in a real cluster.
 */
const stageMs = 40
/** A quiet period that started before the deadline gets this much extra time to complete. */
const overtimeMs = 1_000
/** A component that retries or polls for this long while nothing changes is assumed to be stuck, and stops counting as busy. */
const retriesMs = 2_000
/** A longer delay is assumed to be something that the test wants to observe, and is not skipped. */
const delayMsMax = 300_000
/** Delays that end within this time of the first are skipped with it. */
const togetherMs = 500
/** The limit on consecutive skips that change nothing, as when a kubelet polls for a volume that is never attached. */
const vainSkipsMax = 10
const askMs = 2_000
const administrator = 'kubernetes-admin'
/** Requests for these resources are not activity. Leases are written all the time, and Events only report other work. */
const background = ['leases', 'events']

export interface SettlingCluster extends ClusterInfo {
  readonly history: History
  followers: Followers | undefined
  beforeClockMoves(): Promise<void>
  keepFacts(): void
}

const settlers = new WeakMap<SettlingCluster, Settler>()

export function settle(cluster: SettlingCluster, params: SettleParams): Promise<SettleReply> {
  const settler = settlers.get(cluster) ?? new Settler(cluster)
  settlers.set(cluster, settler)
  return settler.settle(params)
}

/** The state persists between calls, so that many short calls behave like one long call. */
class Settler {
  readonly #cluster: SettlingCluster
  readonly #groups = new ProcessGroups()
  /** The calls that are waiting out a quiet period. */
  readonly #sleepers = new Set<() => void>()
  #heardAtMs = 0
  #active = { atMs: 0, who: '' }
  #retriesSinceMs: number | undefined
  #vainSkips = 0
  /** The last time that a check found the cluster idle, or that a call started. */
  #calmAtMs = 0

  constructor(cluster: SettlingCluster) {
    this.#cluster = cluster
    cluster.history.listen(request => this.#heard(request))
  }

  async settle({ quietMs, forMs, skipWaits, programs }: SettleParams): Promise<SettleReply> {
    const untilMs = performance.now() + forMs
    let sinceMs: number | undefined // The start of the current quiet period.
    let neededMs = quietMs
    this.#calmAtMs = performance.now()
    for (;;) {
      const quietForMs = sinceMs === undefined ? -1 : performance.now() - sinceMs
      const look = await this.#look(programs, quietForMs >= quietMs, quietForMs >= neededMs)
      const delay = skipWaits ? look.delay : undefined
      const isBroken = sinceMs !== undefined && this.#active.atMs >= sinceMs
      const busy = look.busy.length === 0 && isBroken ? [this.#active.who] : look.busy
      if (isBroken) sinceMs = undefined
      const endMs = sinceMs === undefined ? untilMs : Math.max(untilMs, sinceMs + neededMs + overtimeMs)
      if (busy.length > 0 && performance.now() >= endMs) return { busy }
      if (look.busy.length > 0) {
        await this.#lull()
        continue
      }
      this.#calmAtMs = performance.now()
      sinceMs ??= this.#calmAtMs
      neededMs = delay === undefined ? quietMs : Math.min(quietMs, stageMs)
      // Add a millisecond, because a timer that fires slightly early would cost another check.
      const leftMs = Math.max(0, Math.ceil(sinceMs + neededMs - performance.now())) + 1
      if (isBroken || quietForMs < neededMs) await this.#quietFor(Math.min(silenceMsMax, leftMs), untilMs)
      else if (delay !== undefined) await this.#skip(delay)
      else {
        const revision = await this.#revision()
        return revision === undefined ? { busy: ['no apiserver is ready'] } : { revision }
      }
    }
  }

  #heard({ user, verb, resource, changed }: RecordedRequest): void {
    if (background.includes(resource)) return
    // The test's own reads, such as those of `client.until`, are not activity.
    if (user === administrator && ['get', 'list', 'watch'].includes(verb)) return
    this.#work(`${user} asks to ${verb} ${resource}`)
    this.#heardAtMs = performance.now()
    for (const wake of this.#sleepers) wake()
    if (!changed) return
    this.#retriesSinceMs = undefined
    this.#vainSkips = 0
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
    const leftMs = (): number => Math.min(this.#heardAtMs + pauseMs, untilMs) - performance.now()
    while (leftMs() >= 1) await sleep(leftMs())
  }

  /** Records activity, which restarts the quiet period. */
  #work(who: string): Look {
    this.#active = { atMs: performance.now(), who }
    return { busy: [who] }
  }

  /**
   * Checks what is still busy. Only a check that may be the last one needs to be exact. Open requests are only checked
   * at the end of a quiet period, because any that finish earlier are reported to us.
   */
  async #look(programs: SettleParams['programs'], isExact: boolean, isAtEnd: boolean): Promise<Look> {
    const { runtime, history } = this.#cluster
    const running = programs.find(({ pid }) => this.#groups.isRunnable(pid))
    if (running !== undefined) return this.#work(`${running.user} is running`)
    const starting = this.#realNodes().find(node => Number(runtime.facts.of(`${node}/runc`)?.working) > 0)
    if (starting !== undefined) return this.#work(`${starting} pulls images, or starts or stops containers`)
    const { isMoving, waits, delay } = await (isExact ? survey : glance)(runtime.where)
    if (isMoving) return { busy: ['messages are in flight between components'] }
    if (delay?.isSkippable === true && delay.inMs <= 0) {
      await runtime.skipDelays(0)
      return this.#work('a controller starts')
    }
    const retrying = this.#retrying(waits)
    if (retrying.length > 0) return { busy: retrying }
    const open = isAtEnd ? await history.open({}).catch((error: Error) => error.message) : []
    if (typeof open === 'string') return { busy: [open] }
    const served = open.filter(({ state, resource }) => state === 'serving' && !background.includes(resource))
    const busy = served.map(({ user, verb, resource }) => `${user} asks to ${verb} ${resource}`)
    return { busy, delay: delay !== undefined && delay.inMs <= delayMsMax && this.#vainSkips < vainSkipsMax ? delay : undefined }
  }

  #realNodes(): readonly string[] {
    const { shape, plan } = this.#cluster
    return shape.runtime === 'runc' ? plan.machines.map(({ name }) => name) : []
  }

  #retrying(waits: readonly BriefWait[]): string[] {
    const addresses = new Set(waits.filter(isWork).map(({ address }) => address))
    this.#retriesSinceMs = addresses.size === 0 ? undefined : (this.#retriesSinceMs ?? performance.now())
    const isInVain = this.#retriesSinceMs !== undefined && performance.now() - this.#retriesSinceMs > retriesMs
    return isInVain ? [] : [...addresses].map(address => `${address} is busy`)
  }

  /** Waits for a moment in which no actor takes a turn. Reading the turn counters is cheap, whereas a full check wakes every thread. */
  async #lull(): Promise<void> {
    const { where } = this.#cluster.runtime
    const untilMs = performance.now() + silenceMsMax
    for (let before: number | undefined; before !== where.turns && performance.now() < untilMs; ) {
      before = where.turns
      await sleep(Math.min(lookMsMax, lookMs + (performance.now() - this.#calmAtMs) / 10))
    }
  }

  async #skip({ inMs, isSkippable }: Delay): Promise<void> {
    const { runtime, shape } = this.#cluster
    const isReal = !isSkippable && shape.runtime === 'runc'
    if (!isReal || inMs <= silenceMsMax) this.#vainSkips++
    if (isSkippable) await runtime.skipDelays(inMs + togetherMs)
    else if (isReal) await sleep(Math.min(inMs, silenceMsMax))
    else {
      await this.#cluster.beforeClockMoves()
      const { followers } = this.#cluster
      await (followers?.areAny
        ? followers.skip({ ms: inMs, stepMsMax: 1_000, forMs: overtimeMs })
        : runtime.advanceClock(Math.max(0, inMs)))
      this.#cluster.keepFacts()
    }
    await this.#lull()
    this.#work('pods are starting or stopping')
  }

  async #revision(): Promise<number | undefined> {
    const { runtime, plan } = this.#cluster
    for (const { actor, address } of plan.machines.flatMap(({ children }) => children)) {
      const answer = actor === 'apiserver' ? await runtime.call(address as Ref<ServerProtocol>, askMs, 'fresh') : undefined
      if (answer?.ok === true) return answer.value.revision
    }
    await sleep(lookMs)
    return undefined
  }
}

/** A store member's `wake` timer sends Raft heartbeats forever, so it does not count as work. */
const isWork = ({ name }: BriefWait): boolean => name !== 'wake'
