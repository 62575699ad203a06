// Runs the probes of one pod's containers when they are due, and tracks their results.

import type { Delay, Flow, FlowHandle } from '../../../runtime/actor/index.js'
import type { Container, Pod } from '../../kinds/index.js'
import type { ContainerView } from '../container-state-snapshot.js'
import type { PodHistory } from '../pod-history.js'
import { eventReferenceOf, type PodHost } from '../pod-worker-dependencies.js'
import {
  awaitedProbe,
  type ContainerHealth,
  dropAssumption,
  dueProbes,
  healthOf,
  markProbeStarted,
  moveProbesEarlier,
  newProbeStates,
  type ProbeClock,
  type ProbeKind,
  type ProbeState,
  type ProbeStates,
  probeOf,
  recordProbeResult,
  resumeAfterStartup,
  triggerReadiness,
  withVerdicts
} from './probe-state.js'
import { hasSimulatedProbes, runProbe } from './prober.js'

export interface ProbedContainer {
  readonly container: Container
  readonly init: boolean
}

export interface PodProbesOwner {
  readonly pod: Pod
  readonly podIp: string
  readonly history: PodHistory
  /** Called when a probe has failed, which may be a new reason why the pod is not ready. */
  publishHold(): void
  view(name: string): ContainerView | undefined
  track(run: FlowHandle): void
  /** Called when a probe result changes the health of a container. */
  setHealth(name: string, health: ContainerHealth): void
  sync(): void
}

const resultMessages = {
  warning: 'probe warning',
  failure: 'probe failed',
  error: 'probe errored and resulted in unknown state'
} as const

/**
 * How long after a real container's start a failed probe still counts as a delay that `settled()` waits for. A real
 * server nearly always fails its first probe. This time covers two more probes at the default period, and is shorter
 * than the timeout of `settled()`.
 */
const startingMsMax = 22_000

export class PodProbes {
  readonly #host: PodHost
  readonly #owner: PodProbesOwner
  #probes: Map<string, ProbeStates> | undefined // The map has entries only for running containers that have probes.
  #lastMs = 0
  #beganAtMs: number | undefined
  /** When each ticker starts, by `container/kind`. */
  #tickerStarts: Map<string, number> | undefined

  constructor(host: PodHost, owner: PodProbesOwner) {
    this.#host = host
    this.#owner = owner
  }

  get #clock(): ProbeClock {
    return { nowMs: this.#host.ctx.clusterMs, waitMsMax: this.#host.timing.firstProbeWaitMsMax }
  }

  /** Starts the tickers. Later calls have no effect. */
  begin(): void {
    this.#beganAtMs ??= this.#host.ctx.clusterMs
  }

  /** A kubelet that is younger than a probe's period starts its ticker at a random moment of that period. */
  #tickerStartOf({ name }: Container, kind: ProbeKind, periodMs: number): number {
    const { ctx, startedMs } = this.#host
    const key = `${name}/${kind}`
    const beganAtMs = this.#beganAtMs ?? ctx.clusterMs
    const jitterMsMax = beganAtMs - startedMs < periodMs ? periodMs : 0
    this.#tickerStarts ??= new Map()
    return this.#tickerStarts.getOrInsertComputed(key, () => beganAtMs + Math.ceil(ctx.random() * jitterMsMax))
  }

  #newStates(container: Container, startedAtMs: number, clock: ProbeClock): ProbeStates {
    return newProbeStates(container, startedAtMs, clock, (kind, periodMs) =>
      this.#tickerStartOf(container, kind, periodMs)
    )
  }

  /** Starts probing a new run of a container, and returns its initial health. */
  start({ container }: ProbedContainer, startedAtMs: number): ContainerHealth {
    const probes = this.#newStates(container, startedAtMs, this.#clock)
    this.#store(container.name, probes)
    return healthOf(probes)
  }

  /** Resumes probing after a kubelet restart. `started` and `ready` are what the pod's status says. */
  adopt(
    { container }: ProbedContainer,
    startedAtMs: number,
    { started, ready }: Pick<ContainerView, 'started' | 'ready'>
  ): ContainerHealth {
    const { gates, inheritsPods } = this.#host
    const verdictOf = (kind: ProbeKind): ProbeState['verdict'] => {
      if (kind === 'liveness') return 'unknown'
      if (!inheritsPods && !gates.has('ProbeResultsSurviveRestart')) return 'assumed'
      return (kind === 'startup' ? started : ready) ? 'success' : 'unknown'
    }
    this.begin()
    const clock = { ...this.#clock, waitMsMax: Number.POSITIVE_INFINITY }
    const probes = withVerdicts(this.#newStates(container, startedAtMs, clock), verdictOf)
    this.#store(container.name, probes)
    return healthOf(probes)
  }

  #store(name: string, probes: ProbeStates): void {
    if ((probes.startup ?? probes.readiness ?? probes.liveness) !== undefined)
      this.#probes = (this.#probes ?? new Map()).set(name, probes)
  }

  /** Makes the readiness probes of unready containers due, as each of upstream's syncs does. */
  triggerReadiness(records: Iterable<ProbedContainer>): void {
    for (const { container } of records) {
      const probes = this.#probes?.get(container.name)
      if (probes !== undefined) this.#probes?.set(container.name, triggerReadiness(probes, container, this.#clock))
    }
  }

  stop(name: string): void {
    this.#probes?.delete(name)
  }

  /**
   * Runs the probes that are due, and returns the time of the next one. `isTerminating` is true if the pod is
   * terminating.
   */
  run(records: Iterable<ProbedContainer>, nowMs: number, isTerminating: boolean): number {
    // If the clock was set back, the due times move with it. This keeps the probe period, as upstream's monotonic clock
    // does.
    if (nowMs < this.#lastMs) this.#followClockBack(this.#lastMs - nowMs)
    this.#lastMs = nowMs
    let wakeAtMs = Number.POSITIVE_INFINITY
    for (const record of records) {
      const { name } = record.container
      const probes = this.#probes?.get(name)
      const view = this.#owner.view(name)
      if (probes === undefined || view?.run?.phase !== 'running') continue
      const stopping = isTerminating || view.pendingOperation === 'stopping'
      for (const kind of dueProbes(probes, nowMs, stopping).due) this.#runDue(record, kind, view.run.id, nowMs)
      const updated = this.#probes?.get(name)
      if (updated !== undefined) wakeAtMs = Math.min(wakeAtMs, dueProbes(updated, nowMs, stopping).wakeAtMs)
    }
    return wakeAtMs
  }

  /**
   * Returns the delays until the probes that containers need in order to become ready. Only a simulated container's
   * delay can be skipped, because it passes probes at any time, while other containers may need the time to start.
   */
  delays(records: Iterable<ProbedContainer>, nowMs: number): Delay[] {
    return [...records].flatMap(({ container }) => {
      const probes = this.#probes?.get(container.name)
      const run = this.#host.runtime.capabilities.namespaces ? this.#owner.view(container.name)?.run : undefined
      const awaited = probes && awaitedProbe(probes, run && run.startedAtMs + startingMsMax)
      if (awaited === undefined) return []
      const inMs = awaited.dueAtMs - nowMs
      const skip = (): void => {
        this.#moveEarlier(container.name, Math.ceil(inMs))
        this.#owner.sync()
      }
      return [{ inMs, skip: hasSimulatedProbes(this.#host, container) ? skip : undefined }]
    })
  }

  #runDue(record: ProbedContainer, kind: ProbeKind, runId: string, nowMs: number): void {
    const { name } = record.container
    const probes = this.#probes?.get(name)
    if (probes === undefined) return
    const probe = probeOf(record.container, kind) ?? {}
    const isAssumed = probes[kind]?.verdict === 'assumed'
    const next = (isAssumed ? dropAssumption : markProbeStarted)(probes, kind, probe, nowMs)
    this.#probes?.set(name, next)
    if (isAssumed) this.#owner.setHealth(name, healthOf(next))
    else this.#owner.track(this.#host.ctx.run(this.#runOnce(record, kind, runId)))
  }

  #followClockBack(byMs: number): void {
    for (const name of this.#probes?.keys() ?? []) this.#moveEarlier(name, byMs)
    for (const [key, startMs] of this.#tickerStarts ?? []) this.#tickerStarts?.set(key, startMs - byMs)
  }

  #moveEarlier(name: string, byMs: number): void {
    const probes = this.#probes?.get(name)
    if (probes !== undefined) this.#probes?.set(name, moveProbesEarlier(probes, byMs))
  }

  *#runOnce({ container, init }: ProbedContainer, kind: ProbeKind, id: string): Flow<void> {
    const probe = probeOf(container, kind)
    if (probe === undefined) return
    const { pod, podIp } = this.#owner
    const startMs = this.#host.ctx.nowMs
    const outcome = yield* runProbe(this.#host, { pod, container, id, podIp }, kind, probe)
    const { result, output } = outcome
    this.#host.probeCounts.add(pod, container, kind, result, this.#host.ctx.nowMs - startMs)
    const run = this.#owner.view(container.name)?.run
    if (run?.id !== id || run.phase !== 'running') return
    if (result !== 'success') {
      const title = kind.slice(0, 1).toUpperCase() + kind.slice(1)
      const subject = eventReferenceOf({ pod: this.#owner.pod, container, init })
      this.#host.recorder.event(
        subject,
        'Warning',
        result === 'warning' ? 'ProbeWarning' : 'Unhealthy',
        `${title} ${resultMessages[result]}: ${output}`
      )
    }
    if (result === 'failure' || result === 'error') {
      this.#owner.history.probeFailed(container, kind, probe, outcome)
      this.#owner.publishHold()
    }
    const current = this.#probes?.get(container.name)
    if (current === undefined) return
    const before = healthOf(current)
    const recorded = recordProbeResult(current, kind, probe, result === 'error' ? undefined : result !== 'failure')
    const hasJustStarted = !before.started && healthOf(recorded).started
    const probes = hasJustStarted ? resumeAfterStartup(recorded, container, this.#clock) : recorded
    this.#probes?.set(container.name, probes)
    const health = healthOf(probes)
    // Most results do not change the container's health, so the pod needs no sync. The next probe is already scheduled.
    const same =
      health.started === before.started && health.ready === before.ready && health.failedProbe === before.failedProbe
    const hasMissedTick = (probes[kind]?.dueAtMs ?? 0) <= this.#host.ctx.clusterMs
    if (!same) this.#owner.setHealth(container.name, health)
    else if (hasMissedTick) this.#owner.sync()
  }
}
