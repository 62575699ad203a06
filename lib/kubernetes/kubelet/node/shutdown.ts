// Graceful node shutdown terminates the pods of a node that is about to be turned off, lowest priority first
// (upstream's pkg/kubelet/nodeshutdown).

import { type Flow, type FlowHandle, sleep } from '../../../runtime/actor/index.js'
import type { ClientContext, EventRecorder } from '../../client/index.js'
import type { Pod } from '../../kinds/index.js'
import type { NodePressure } from '../eviction/node-pressure.js'
import type { PodWorker } from '../pods/worker.js'
import { isTerminal } from '../status/phase.js'

/** The grace period shared by the pods from this priority up to the next listed one. */
export interface ShutdownGrace {
  readonly priority: number
  readonly seconds: number
}

export interface ShutdownGroup extends ShutdownGrace {
  readonly pods: readonly Pod[]
}

const message = 'Pod was terminated in response to imminent node shutdown.'
const graceSecondsDefault = 30
const pollMs = 100

/** Groups the pods in termination order. Pods below the lowest listed priority join the first group. */
export function shutdownGroups(graces: readonly ShutdownGrace[], pods: readonly Pod[]): readonly ShutdownGroup[] {
  const sorted = graces.toSorted((a, b) => a.priority - b.priority)
  const groupOf = ({ spec }: Pod): number =>
    Math.max(
      0,
      sorted.findLastIndex(({ priority }) => priority <= (spec.priority ?? 0))
    )
  return sorted
    .map((grace, index) => ({ ...grace, pods: pods.filter(pod => groupOf(pod) === index) }))
    .filter(({ pods }) => pods.length > 0)
}

export interface ShutdownHost {
  readonly ctx: ClientContext
  readonly recorder: EventRecorder
  readonly node: string
  readonly pressure: NodePressure
  readonly workers: () => readonly PodWorker[]
  /** Called when the node's status needs to be updated. */
  readonly onStatusChange: () => void
}

export class NodeShutdown {
  readonly #host: ShutdownHost
  #flow: FlowHandle | undefined

  constructor(host: ShutdownHost) {
    this.#host = host
  }

  /**
   * Starts the shutdown if it has not started yet. Returns true once every pod has terminated or used up its grace
   * period.
   */
  prepare(graces: readonly ShutdownGrace[]): boolean {
    if (!this.#host.pressure.isShuttingDown) {
      this.#setShuttingDown(true)
      this.#flow = this.#host.ctx.run(this.#terminatePods(graces))
    }
    return this.#flow?.done === true
  }

  /** Cancels the shutdown. Pods that have already terminated are not restarted. */
  cancel(): void {
    if (!this.#host.pressure.isShuttingDown) return
    this.#flow?.cancel()
    this.#setShuttingDown(false)
  }

  #setShuttingDown(isShuttingDown: boolean): void {
    const { pressure, onStatusChange, recorder, node } = this.#host
    pressure.isShuttingDown = isShuttingDown
    const eventMessage = `Shutdown manager detected shutdown ${isShuttingDown ? 'event' : 'cancellation'}`
    recorder.event({ kind: 'Node', name: node, uid: node }, 'Normal', 'Shutdown', eventMessage)
    onStatusChange()
  }

  *#terminatePods(graces: readonly ShutdownGrace[]): Flow<void> {
    const { ctx, workers, pressure, node } = this.#host
    const why = { reason: 'its node was shutting down', causes: pressure.causesOf('shutdown', node) }
    const active = workers().map(({ pod }) => pod)
    for (const { pods, seconds } of shutdownGroups(
      graces,
      active.filter(pod => !isTerminal(pod))
    )) {
      const uids = new Set(pods.map(({ metadata }) => metadata.uid))
      const group = (): readonly PodWorker[] => workers().filter(({ uid, isFinished }) => uids.has(uid) && !isFinished)
      for (const worker of group()) {
        const graceSeconds = Math.min(seconds, worker.pod.spec.terminationGracePeriodSeconds ?? graceSecondsDefault)
        worker.evict({ reason: 'Terminated', message, disruption: message, graceSeconds, why }, false)
      }
      const untilMs = ctx.clusterMs + seconds * 1000
      while (group().length > 0 && ctx.clusterMs < untilMs) yield* sleep('cluster', pollMs)
    }
  }
}
