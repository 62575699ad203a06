// A simulated runtime whose containers take as long to start and stop as an ordinary server under upstream's kubelet.
//
// A container listens a while after its start, and stops listening at its stop signal. The runtime logs both, because a
// pod's status shows them late or not at all, and the simulator's calls depend on them.

import type { ClientContext } from '../../kubernetes/client/index.js'
import { hookMs, listenAfterAnnotation } from '../../kubernetes/container-environment/index.js'
import type { Pod } from '../../kubernetes/kinds/index.js'
import type {
  ContainerReport,
  MinimalContainerConfig,
  ProgramModel,
  SignalName
} from '../../kubernetes/kubelet/index.js'
import { delay, type Flow, type Outcome } from '../../runtime/actor/index.js'
import { parseDuration } from '../../runtime/std/index.js'
import { SimulatedRuntime, type SimulatedRuntimeOptions } from './runtime.js'

/** The events in the kubelet's log. The first two have the container's `id`. */
export const containerLogEvents = {
  started: 'container started',
  closed: 'container stopped listening',
  booted: 'machine booted'
}

/** A pod's first start also creates its sandbox. */
const startMs = { first: 400, again: 200 }
const shutdownMs = 200

function* callAfter(ms: number, call: () => void): Flow<void> {
  yield* delay(ms)
  call()
}

export class ModelledRuntime extends SimulatedRuntime {
  readonly model: ProgramModel = { hookMs, isListening: id => this.#isListening(id) }
  readonly #ctx: ClientContext
  readonly #listenAfterMs: number
  /** A container from before a restart of the kubelet has no entry, and listens. */
  readonly #listensAtMs = new Map<string, number>()

  constructor(ctx: ClientContext, options: SimulatedRuntimeOptions, listenAfterMs: number) {
    const onExited = (report: ContainerReport): void => {
      this.#close(report.config.id)
      options.onExited(report)
    }
    super(ctx, { ...options, onExited })
    this.#ctx = ctx
    this.#listenAfterMs = listenAfterMs
    if (options.boot !== undefined) ctx.log(containerLogEvents.booted, {})
  }

  override *startBare(config: MinimalContainerConfig, pod?: Pod): Flow<Outcome<ContainerReport>> {
    const annotation = pod?.metadata.annotations?.[listenAfterAnnotation]
    const listensInMs = annotation === undefined ? this.#listenAfterMs : parseDuration(annotation)
    if (listensInMs === undefined)
      return {
        ok: false,
        error: { code: 'unfit', definite: true, detail: `${listenAfterAnnotation} must be a duration, such as 30s` }
      }
    yield* delay(config.attempt === 0 ? startMs.first : startMs.again)
    const started = yield* super.startBare(config)
    if (!started.ok || started.value.phase !== 'running') return started
    this.#listensAtMs.set(config.id, this.#ctx.clusterMs + listensInMs)
    this.#ctx.log(containerLogEvents.started, {
      pod: config.pod.name,
      container: config.name,
      listensInMs,
      uid: config.pod.uid,
      id: config.id
    })
    return started
  }

  override stop(id: string, signal: SignalName | undefined): void {
    if (signal === 'SIGKILL') return super.stop(id, signal)
    this.#close(id)
    this.#ctx.run(callAfter(shutdownMs, () => super.stop(id, signal)))
  }

  override remove(id: string): void {
    this.#close(id)
    this.#listensAtMs.delete(id)
    super.remove(id)
  }

  /** A container that has been seen listening goes on, even if its machine's clock is set back. */
  #isListening(id: string): boolean {
    if ((this.#listensAtMs.get(id) ?? 0) > this.#ctx.clusterMs) return false
    this.#listensAtMs.delete(id)
    return true
  }

  #close(id: string): void {
    if (this.#listensAtMs.get(id) === Number.POSITIVE_INFINITY) return
    this.#listensAtMs.set(id, Number.POSITIVE_INFINITY)
    this.#ctx.log(containerLogEvents.closed, { id })
  }
}
