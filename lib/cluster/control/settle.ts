// Waits until a cluster is idle, and skips the delays that pods are waiting for.
//
// Messages in flight, open requests and runnable threads are certain signs of work, and are always waited for. An actor's short timer is
// probably a retry, and is waited for while objects still change. The timers of external programs are invisible, so only a quiet period
// covers them. A delay is skipped only when everything is quiet, so that all components have seen the state before it.
//
// The API servers notify it of each request. So it does not look at the threads while requests keep coming, and a request ends a quiet
// period at once. Only a running program and an actor's timer, which tell nobody, are polled.
//
// Real containers do not follow the cluster's clock, and advancing it would use up their probes and grace periods. With them, delays are
// not skipped.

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
  /** After so long it answers `busy`, unless a quiet has begun. */
  readonly forMs: number
  readonly skipWaits: boolean
  /** Each leads a process group. */
  readonly programs: readonly { readonly user: string; readonly pid: number }[]
}

export type SettleReply = { readonly revision: number; readonly busy?: never } | { readonly busy: readonly string[] }

type Delay = NonNullable<Activity['delay']>

interface Look {
  readonly busy: readonly string[]
  readonly delay?: Delay | undefined
}

const lookMs = 10
/** While others are at work it looks less and less often, so as to leave them the processor. */
const lookMsMax = 80
/** Requests that are closer together belong to one burst. */
const pauseMs = 10
/** The longest polling interval while the cluster is idle. */
const silenceMsMax = 250
/** The quiet before a delay is skipped. If it was too short, somebody has missed a state, as happens in a real cluster. */
const stageMs = 40
/** A quiet that has begun in time may end this much after its own length. */
const overtimeMs = 1_000
/** Who retries or polls for so long while nothing changes waits for something that does not come. */
const retriesMs = 2_000
/** A longer delay is meant to be seen. */
const delayMsMax = 300_000
/** Delays that end within this time of the first are skipped with it. */
const togetherMs = 500
/** In a row that changed nothing, such as looks for a volume that nobody attaches. */
const vainSkipsMax = 10
const askMs = 2_000
const administrator = 'kubernetes-admin'
/** These are written all the time, or only tell of other work. */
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

/** It outlives a call, so that many short calls come to the same as a long one. */
class Settler {
  readonly #cluster: SettlingCluster
  readonly #groups = new ProcessGroups()
  /** The calls that are waiting out a quiet period. */
  readonly #sleepers = new Set<() => void>()
  #heardAtMs = 0
  #active = { atMs: 0, who: '' }
  #retriesSinceMs: number | undefined
  #vainSkips = 0
  /** When a look last found nobody at work, or a call began. */
  #calmAtMs = 0

  constructor(cluster: SettlingCluster) {
    this.#cluster = cluster
    cluster.history.listen(request => this.#heard(request))
  }

  async settle({ quietMs, forMs, skipWaits, programs }: SettleParams): Promise<SettleReply> {
    const untilMs = performance.now() + forMs
    let sinceMs: number | undefined // When the quiet began.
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
      // A timer may fire a little early, which would cost another look.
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
    // A test may look on, by `client.until`.
    if (user === administrator && ['get', 'list', 'watch'].includes(verb)) return
    this.#work(`${user} asks to ${verb} ${resource}`)
    this.#heardAtMs = performance.now()
    for (const wake of this.#sleepers) wake()
    if (!changed) return
    this.#retriesSinceMs = undefined
    this.#vainSkips = 0
  }

  /** Sleeps for that long. If a request comes first, it returns when the requests pause, or at `untilMs`. */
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

  /** The quiet begins anew. */
  #work(who: string): Look {
    this.#active = { atMs: performance.now(), who }
    return { busy: [who] }
  }

  /** Only the look that may be the last needs to be exact. What is open matters only at the end of a quiet: if it ends before, that is heard. */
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

  /** A look wakes every thread, and counting their turns none: so it waits for a moment without any. */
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

/** A store member's timer `wake` brings Raft's heartbeats, which never end. */
const isWork = ({ name }: BriefWait): boolean => name !== 'wake'
