// Stops the containers of one pod. It runs the preStop hook, sends the stop signal, and sends SIGKILL when the grace
// period expires.
//
// The stop signal waits for the hook and, if the whole pod terminates, for the containers that must stop earlier. If
// the grace period expires first, the signal is sent anyway, and SIGKILL follows after `graceSecondsMin`.
//
// As upstream, a stop that has begun keeps its grace period, even if the pod is deleted again with a shorter one.

import { type Delay, delay, type Flow, type FlowHandle } from '../../../runtime/actor/index.js'
import { ignoresStopSignal } from '../../container-environment/index.js'
import type { Container, LifecycleHandler, Pod } from '../../kinds/index.js'
import type { ContainerView, PodTermination, PodView } from '../container-state-snapshot.js'
import { type RuntimeOutage, refusal, requestTimeoutMs } from '../node/runtime-health.js'
import { type ContainerStop, isReadyToTerminate } from '../pod-sync-plan.js'
import { eventReferenceOf, type PodHost } from '../pod-worker-dependencies.js'
import { isSimulated } from '../probes/prober.js'
import type { ContainerRecord } from './container-spec-and-back-offs.js'
import { graceMs, graceSecondsMin, killingEventMessage, runHook } from './grace-periods-hooks-and-deletion.js'

const killRepeatMs = 5_000 // SIGKILL is repeated at this interval until the container exits.
const deadlineExceeded = 'rpc error: code = DeadlineExceeded desc = context deadline exceeded'

export interface ContainerStopsOwner {
  readonly pod: Pod
  readonly podIp: string
  /** Whether the Pod object has been removed from the API. */
  readonly isGone: boolean
  view(name: string): ContainerView | undefined
  track(run: FlowHandle): void
  /** Called when a preStop hook has finished. */
  sync(): void
  /** Called when a dead runtime could not stop a container. */
  handleRefusal(): void
}

interface StopState {
  readonly cause: ContainerStop['stopReason']
  killAtMs: number
  isHookDone: boolean // True if the preStop hook has finished, or if there is none.
  isSignalled: boolean
  /** The outage in which a signal was due. The signal is sent when the runtime is back. */
  deferredBy: RuntimeOutage | undefined
}

export class ContainerStops {
  readonly #host: PodHost
  readonly #owner: ContainerStopsOwner
  #stopping: Map<string, StopState> | undefined // Keyed by container name. The map is allocated on the first stop.

  constructor(host: PodHost, owner: ContainerStopsOwner) {
    this.#host = host
    this.#owner = owner
  }

  /** Starts to stop the container run `id`. `ending` is set if the whole pod is terminating. */
  start(
    { container, init }: ContainerRecord,
    cause: ContainerStop['stopReason'],
    id: string,
    ending: PodTermination | undefined
  ): void {
    const { pod } = this.#owner
    this.#host.recorder.event(
      eventReferenceOf({ pod, container, init }),
      'Normal',
      'Killing',
      killingEventMessage(container, cause)
    )
    const timeoutMs = graceMs(pod, container, cause, ending?.graceSeconds)
    const hook = cause === 'all' ? undefined : container.lifecycle?.preStop
    const stopping = {
      cause,
      killAtMs: this.#host.ctx.clusterMs + timeoutMs,
      isHookDone: false,
      isSignalled: false,
      deferredBy: undefined
    }
    this.#stopping ??= new Map()
    this.#stopping.set(container.name, stopping)
    if (hook === undefined && this.#delayMs === 0) stopping.isHookDone = true
    else this.#owner.track(this.#host.ctx.run(this.#preStop({ container, init }, id, stopping, hook, timeoutMs)))
  }

  /** Called when a container has exited. Returns why it was being stopped, or undefined if it exited by itself. */
  end(name: string): ContainerStop['stopReason'] | undefined {
    const cause = this.#stopping?.get(name)?.cause
    this.#stopping?.delete(name)
    return cause
  }

  /**
   * Signals the containers that are next in order, and kills those whose grace period has expired. Returns the time of
   * the next check.
   */
  run(records: Iterable<ContainerRecord>, view: PodView, nowMs: number): number {
    let wakeAtMs = Number.POSITIVE_INFINITY
    for (const { container } of records) {
      const stopping = this.#stopping?.get(container.name)
      const run = this.#owner.view(container.name)?.run
      if (stopping === undefined || run?.phase !== 'running') continue
      if (stopping.killAtMs <= nowMs || this.#shouldSignal(stopping, container, view)) {
        const outage = this.#host.runtimeHealth.outageOf(this.#host.runtime)
        if (outage !== undefined) {
          this.#defer(container, stopping, outage)
          continue
        }
        // Upstream's request has timed out, and it has gone on to stop the sandbox, which kills the container.
        const hasTimedOut = stopping.deferredBy === 'blocked' && nowMs > stopping.killAtMs + requestTimeoutMs
        if (hasTimedOut) this.#reportFailure(container, stopping, deadlineExceeded)
        stopping.deferredBy = undefined
        const isSignalled = stopping.isSignalled || hasTimedOut
        stopping.killAtMs = isSignalled
          ? nowMs + killRepeatMs
          : Math.max(stopping.killAtMs, nowMs + graceSecondsMin * 1000)
        stopping.isSignalled = true
        if (isSignalled) this.#host.runtime.stop(run.id, 'SIGKILL')
        else if (this.#wouldIgnoreSignal(container)) this.handleIgnoredSignal(container.name)
        else this.#host.runtime.stop(run.id, undefined)
      }
      wakeAtMs = Math.min(wakeAtMs, stopping.killAtMs)
    }
    return wakeAtMs
  }

  /** Called when a container has no handler for its stop signal. */
  handleIgnoredSignal(name: string): void {
    const { ctx, timing } = this.#host
    const stopping = this.#stopping?.get(name)
    if (stopping?.isSignalled === true)
      stopping.killAtMs = Math.min(stopping.killAtMs, ctx.clusterMs + timing.unhandledStopWaitMsMax)
  }

  #wouldIgnoreSignal(container: Container): boolean {
    return isSimulated(this.#host, container) && ignoresStopSignal(this.#owner.pod.spec, container)
  }

  /**
   * Returns the remaining grace periods of stopping containers. That of a simulated container counts only once it has
   * ignored its signal, and can be skipped.
   */
  delays(records: Iterable<ContainerRecord>, nowMs: number): Delay[] {
    return [...records].flatMap(({ container }): Delay[] => {
      const stopping = this.#stopping?.get(container.name)
      if (stopping === undefined) return []
      const inMs = stopping.killAtMs - nowMs
      if (!isSimulated(this.#host, container)) return [{ inMs }]
      const skip = (): void => {
        stopping.killAtMs = this.#host.ctx.clusterMs
        this.#owner.sync()
      }
      return stopping.isSignalled && this.#wouldIgnoreSignal(container) ? [{ inMs, skip }] : []
    })
  }

  #defer(container: Container, stopping: StopState, outage: RuntimeOutage): void {
    if (stopping.deferredBy !== undefined) return
    stopping.deferredBy = outage
    if (outage === 'blocked') return
    this.#owner.handleRefusal()
    this.#reportFailure(container, stopping, refusal)
  }

  #reportFailure({ name }: Container, stopping: StopState, error: string): void {
    if (stopping.cause !== 'pod') return
    const message = `error killing pod: failed to "KillContainer" for "${name}" with KillContainerError: "${error}"`
    this.#host.recorder.event(eventReferenceOf({ pod: this.#owner.pod }), 'Warning', 'FailedKillPod', message)
  }

  get #delayMs(): number {
    return this.#owner.isGone ? 0 : this.#host.podDelayMs
  }

  #shouldSignal({ isSignalled, isHookDone, cause }: StopState, container: Container, view: PodView): boolean {
    return !isSignalled && isHookDone && (cause !== 'pod' || isReadyToTerminate(this.#owner.pod, view, container))
  }

  *#preStop(
    { container, init }: Pick<ContainerRecord, 'container' | 'init'>,
    id: string,
    stopping: StopState,
    hook: LifecycleHandler | undefined,
    timeoutMs: number
  ): Flow<void> {
    const { pod, podIp } = this.#owner
    if (hook !== undefined) yield* runHook(this.#host, { pod, container, init, id, podIp }, 'PreStop', hook, timeoutMs)
    if (this.#delayMs > 0) yield* delay(this.#delayMs)
    if (this.#stopping?.get(container.name) !== stopping) return
    stopping.isHookDone = true
    this.#owner.sync()
  }
}
