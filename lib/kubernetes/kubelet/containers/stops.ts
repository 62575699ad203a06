// ContainerStops: how the containers of one pod are ended: a preStop hook, the signal, and SIGKILL when the grace is over.
//
// Guarantee: a signal waits for the hook and, if the whole pod ends, for the containers that end before it; nothing outlives its grace.

import { type Delay, delay, type Flow, type Running } from '../../../runtime/actor/index.js'
import type { Container, Handler, Pod } from '../../kinds/index.js'
import type { ContainerView, PodEnding, PodView } from '../container-view.js'
import { isNextToEnd, type Stop } from '../plan.js'
import { type PodHost, subjectOf } from '../pod-host.js'
import { isSimulated } from '../probes/prober.js'
import type { ContainerRecord } from './record.js'
import { graceMs, graceSecondsMin, killingText, runHook } from './termination.js'

const killRepeatMs = 5_000 // SIGKILL is sent again if its effect is not seen.

export interface ContainerStopsOwner {
  readonly pod: Pod
  readonly podIp: string
  /** Its object is no longer in the API. */
  readonly isGone: boolean
  view(name: string): ContainerView | undefined
  track(run: Running): void
  /** A hook is over. */
  sync(): void
}

interface Stopping {
  readonly why: Stop['why']
  killAtMs: number
  hooked: boolean // There is no hook, or it is over.
  told: boolean
}

export class ContainerStops {
  readonly #host: PodHost
  readonly #owner: ContainerStopsOwner
  #stopping: Map<string, Stopping> | undefined // By the container's name, from the first stop on.

  constructor(host: PodHost, owner: ContainerStopsOwner) {
    this.#host = host
    this.#owner = owner
  }

  /** `id` is of the run that is to end; `ending` says how the pod does, if it does. */
  begin({ container, init }: ContainerRecord, why: Stop['why'], id: string, ending: PodEnding | undefined): void {
    const { pod } = this.#owner
    this.#host.recorder.event(subjectOf({ pod, container, init }), 'Normal', 'Killing', killingText(container, why))
    const timeoutMs = graceMs(pod, container, why, ending?.graceSeconds)
    const hook = why === 'all' ? undefined : container.lifecycle?.preStop
    const stopping = { why, killAtMs: this.#host.ctx.clusterMs + timeoutMs, hooked: false, told: false }
    this.#stopping ??= new Map()
    this.#stopping.set(container.name, stopping)
    if (hook === undefined && this.#delayMs === 0) stopping.hooked = true
    else this.#owner.track(this.#host.ctx.run(this.#preStop({ container, init }, id, stopping, hook, timeoutMs)))
  }

  /** Its run is over. Answers why it was to end; undefined: it ended by itself. */
  end(name: string): Stop['why'] | undefined {
    const why = this.#stopping?.get(name)?.why
    this.#stopping?.delete(name)
    return why
  }

  /** Signals those that are next, and kills what outlived its grace. Answers when to look again. */
  run(records: Iterable<ContainerRecord>, view: PodView, nowMs: number): number {
    let wakeAtMs = Number.POSITIVE_INFINITY
    for (const { container } of records) {
      const stopping = this.#stopping?.get(container.name)
      const run = this.#owner.view(container.name)?.run
      if (stopping === undefined || run?.phase !== 'running') continue
      // A second deletion may shorten the grace.
      if (view.ending?.why === 'deleted') {
        stopping.killAtMs = Math.min(stopping.killAtMs, nowMs + graceMs(this.#owner.pod, container, 'pod'))
      }
      if (stopping.killAtMs <= nowMs || this.#isToSignal(stopping, container, view)) {
        const { told } = stopping
        stopping.killAtMs = told ? nowMs + killRepeatMs : Math.max(stopping.killAtMs, nowMs + graceSecondsMin * 1000)
        stopping.told = true
        this.#host.runtime.stop(run.id, told ? 'SIGKILL' : undefined) // Under a simulated runtime the exit is told within this call.
      }
      wakeAtMs = Math.min(wakeAtMs, stopping.killAtMs)
    }
    return wakeAtMs
  }

  /** What is left of their grace. A simulated container ends at its signal, and never needs it. */
  delays(records: Iterable<ContainerRecord>, nowMs: number): Delay[] {
    return [...records].flatMap(({ container }) => {
      const stopping = this.#stopping?.get(container.name)
      return stopping === undefined || isSimulated(this.#host, container) ? [] : [{ inMs: stopping.killAtMs - nowMs }]
    })
  }

  get #delayMs(): number {
    return this.#owner.isGone ? 0 : this.#host.podDelayMs
  }

  #isToSignal({ told, hooked, why }: Stopping, container: Container, view: PodView): boolean {
    return !told && hooked && (why !== 'pod' || isNextToEnd(this.#owner.pod, view, container))
  }

  *#preStop(
    { container, init }: Pick<ContainerRecord, 'container' | 'init'>,
    id: string,
    stopping: Stopping,
    hook: Handler | undefined,
    timeoutMs: number
  ): Flow<void> {
    const { pod, podIp } = this.#owner
    if (hook !== undefined) yield* runHook(this.#host, { pod, container, init, id, podIp }, 'PreStop', hook, timeoutMs)
    if (this.#delayMs > 0) yield* delay(this.#delayMs)
    if (this.#stopping?.get(container.name) !== stopping) return
    stopping.hooked = true
    this.#owner.sync()
  }
}
