// Runs the probes of one pod's containers when they are due, and tracks their results.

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
  /** Called when a probe result changes the health of a container. */
  health(name: string, health: Health): void
  sync(): void
}

const words = {
  warning: 'probe warning',
  failure: 'probe failed',
  error: 'probe errored and resulted in unknown state'
} as const

/**
 * A real server nearly always fails its first probe. This time covers two more probes at the default period, and is
 * shorter than the timeout of `settled()`.
 */
const startingMsMax = 22_000

export class PodProbes {
  readonly #host: PodHost
  readonly #owner: PodProbesOwner
  #probes: Map<string, Probes> | undefined // The map has entries only for running containers that have probes.
  #lastMs = 0

  constructor(host: PodHost, owner: PodProbesOwner) {
    this.#host = host
    this.#owner = owner
  }

  /** Starts probing a new run of a container, and returns its initial health. */
  begin({ container }: Probed, startedAtMs: number): Health {
    const probes = newProbes(container, startedAtMs)
    this.#keep(container.name, probes)
    return healthOf(probes)
  }

  /** Resumes probing after a kubelet restart. `started` and `ready` keep their values until a probe changes them. */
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

  /** Runs the probes that are due, and returns the time of the next one. `ending` is true if the pod is terminating. */
  run(records: Iterable<Probed>, nowMs: number, ending: boolean): number {
    // If the clock was set back, the due times move with it. This keeps the probe period, as upstream's monotonic clock does.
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

  /**
   * Returns the delays until the probes that containers need in order to become ready. Only a simulated container's
   * delay can be skipped, because it passes probes at any time, while other containers may need the time to start.
   */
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
    if (result === 'error') return // Upstream also discards the result of a probe that could not be run.
    const known = this.#probes?.get(container.name)
    if (known === undefined) return
    const before = healthOf(known)
    const probes = probed(known, kind, probe, result !== 'failure')
    this.#probes?.set(container.name, probes)
    const health = healthOf(probes)
    // Most results do not change the container's health, so the pod needs no sync. The next probe is already scheduled.
    const same = health.started === before.started && health.ready === before.ready && health.unhealthy === before.unhealthy
    if (!same) this.#owner.health(container.name, health)
  }
}
