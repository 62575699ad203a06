// PodProbes: the probes of one pod's containers: run when they are due, and what they have come to.

import type { Delay, Flow, Running } from '../../../runtime/actor/index.js'
import type { Container, Pod } from '../../kinds/index.js'
import type { ContainerView } from '../container-view.js'
import { type PodHost, subjectOf } from '../pod-host.js'
import {
  awaitedProbe,
  dueProbes,
  earlier,
  type Health,
  healthOf,
  newProbes,
  type ProbeKind,
  type Probes,
  probed,
  probeOf,
  probing
} from './probe.js'
import { isSimulated, runProbe } from './prober.js'

export interface Probed {
  readonly container: Container
  readonly init: boolean
}

export interface PodProbesOwner {
  readonly pod: Pod
  readonly podIp: string
  view(name: string): ContainerView | undefined
  track(run: Running): void
  /** A probe has answered. */
  health(name: string, health: Health): void
  sync(): void
}

const words = {
  warning: 'probe warning',
  failure: 'probe failed',
  error: 'probe errored and resulted in unknown state'
} as const

/** A real server nearly always fails its first probe. This covers two more at the default period, and is less than `settled()` waits. */
const startingMsMax = 22_000

export class PodProbes {
  readonly #host: PodHost
  readonly #owner: PodProbesOwner
  #probes: Map<string, Probes> | undefined // Only for running containers that have probes.
  #lastMs = 0

  constructor(host: PodHost, owner: PodProbesOwner) {
    this.#host = host
    this.#owner = owner
  }

  /** A run began. */
  begin({ container }: Probed, startedAtMs: number): Health {
    const probes = newProbes(container, startedAtMs)
    this.#keep(container.name, probes)
    return healthOf(probes)
  }

  /** A run of an earlier life goes on: started and ready stay what they were until a probe says otherwise. */
  adopt({ container }: Probed, startedAtMs: number, { started, ready }: Pick<ContainerView, 'started' | 'ready'>): Health {
    const fresh = newProbes(container, startedAtMs)
    const startup = fresh.startup === undefined || !started ? fresh.startup : { ...fresh.startup, verdict: 'success' as const }
    const readiness = fresh.readiness === undefined || !ready ? fresh.readiness : { ...fresh.readiness, verdict: 'success' as const }
    const probes = { ...fresh, startup, readiness }
    this.#keep(container.name, probes)
    return healthOf(probes)
  }

  #keep(name: string, probes: Probes): void {
    if ((probes.startup ?? probes.readiness ?? probes.liveness) !== undefined) this.#probes = (this.#probes ?? new Map()).set(name, probes)
  }

  end(name: string): void {
    this.#probes?.delete(name)
  }

  /** Runs what is due. `ending`: the pod is. Answers when to look again. */
  run(records: Iterable<Probed>, nowMs: number, ending: boolean): number {
    // The clock was set back. Probes keep their pace, as upstream's do, which count on a monotonic clock.
    if (nowMs < this.#lastMs) for (const name of this.#probes?.keys() ?? []) this.#hasten(name, this.#lastMs - nowMs)
    this.#lastMs = nowMs
    let wakeAtMs = Number.POSITIVE_INFINITY
    for (const record of records) {
      const { name } = record.container
      const probes = this.#probes?.get(name)
      const view = this.#owner.view(name)
      if (probes === undefined || view?.run?.phase !== 'running') continue
      const stopping = ending || view.busy === 'stopping'
      for (const kind of dueProbes(probes, nowMs, stopping).due) {
        const known = this.#probes?.get(name)
        if (known !== undefined) this.#probes?.set(name, probing(known, kind, probeOf(record.container, kind) ?? {}, nowMs))
        this.#owner.track(this.#host.ctx.run(this.#once(record, kind, view.run.id)))
      }
      const left = this.#probes?.get(name)
      if (left !== undefined) wakeAtMs = Math.min(wakeAtMs, dueProbes(left, nowMs, stopping).wakeAtMs)
    }
    return wakeAtMs
  }

  /** A simulated container passes its probes whenever they come. Another may need the time. */
  delays(records: Iterable<Probed>, nowMs: number): Delay[] {
    return [...records].flatMap(({ container }) => {
      const probes = this.#probes?.get(container.name)
      const run = this.#host.runtime.capabilities.namespaces ? this.#owner.view(container.name)?.run : undefined
      const awaited = probes && awaitedProbe(probes, run && run.startedAtMs + startingMsMax)
      if (awaited === undefined) return []
      const inMs = awaited.dueAtMs - nowMs
      const skip = (): void => {
        this.#hasten(container.name, Math.ceil(inMs))
        this.#owner.sync()
      }
      return [{ inMs, skip: isSimulated(this.#host, container) ? skip : undefined }]
    })
  }

  #hasten(name: string, byMs: number): void {
    const probes = this.#probes?.get(name)
    if (probes !== undefined) this.#probes?.set(name, earlier(probes, byMs))
  }

  *#once({ container, init }: Probed, kind: ProbeKind, id: string): Flow<void> {
    const probe = probeOf(container, kind)
    if (probe === undefined) return
    const { pod, podIp } = this.#owner
    const beganMs = this.#host.ctx.nowMs
    const { result, output } = yield* runProbe(this.#host, { pod, container, id, podIp }, kind, probe)
    this.#host.probed.add(pod, container, kind, result, this.#host.ctx.nowMs - beganMs)
    const run = this.#owner.view(container.name)?.run
    if (run?.id !== id || run.phase !== 'running') return
    if (result !== 'success') {
      const title = kind.slice(0, 1).toUpperCase() + kind.slice(1)
      const subject = subjectOf({ pod: this.#owner.pod, container, init })
      this.#host.recorder.event(
        subject,
        'Warning',
        result === 'warning' ? 'ProbeWarning' : 'Unhealthy',
        `${title} ${words[result]}: ${output}`
      )
    }
    if (result === 'error') return // It counts for nothing, as upstream throws it away.
    const known = this.#probes?.get(container.name)
    if (known === undefined) return
    const before = healthOf(known)
    const probes = probed(known, kind, probe, result !== 'failure')
    this.#probes?.set(container.name, probes)
    const health = healthOf(probes)
    // Most answers say what the last one did: nobody need look at the pod for them. When to probe next is known already.
    const same = health.started === before.started && health.ready === before.ready && health.unhealthy === before.unhealthy
    if (!same) this.#owner.health(container.name, health)
  }
}
