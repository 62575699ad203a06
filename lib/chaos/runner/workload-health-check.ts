// Checks that the Deployments and StatefulSets that were healthy before a chaos run are healthy after it.

import { setTimeout as sleep } from 'node:timers/promises'
import { buildOwnershipGraph, type Problem, workloadProblem } from '../../kubernetes/health/index.js'
import { ObjectReader } from './object-reader.js'
import { fetchClusterStatus, type TargetCluster } from './target-cluster.js'

export const workloadRecoveryGuarantee = 'Deployments and StatefulSets that were whole before are whole afterwards'

const checkedKinds = new Set(['Deployment', 'StatefulSet'])
const recoveryTimeoutMs = 120_000
/** A kubelet waits up to five minutes before it starts a container or pulls an image again. */
const backOffMs = 300_000
/** How long the workloads must stay healthy, because a status may predate the last fault. */
const steadyMs = 2_000
const readTimeoutMs = 10_000
const pollMs = 500

export class UserWorkloads {
  readonly #target: TargetCluster
  /** The UIDs of the workloads that were healthy before the run. */
  #healthyUids: ReadonlySet<string> = new Set()

  constructor(target: TargetCluster) {
    this.#target = target
  }

  get count(): number {
    return this.#healthyUids.size
  }

  /** Records which workloads are currently healthy. Rejects if they cannot be read from the API. */
  async recordHealthy(): Promise<void> {
    for (const deadlineMs = performance.now() + readTimeoutMs; ; await sleep(pollMs)) {
      const problems = await this.#readProblems()
      if (typeof problems !== 'string') {
        this.#healthyUids = new Set([...problems].flatMap(([uid, problem]) => (problem === undefined ? [uid] : [])))
        return
      }
      if (performance.now() > deadlineMs) throw new Error(`the workloads cannot be read, so no faults were injected. ${problems}`)
    }
  }

  /**
   * Waits until the recorded workloads are healthy again, and resolves to the problems that remain at the timeout.
   * Deleted workloads are ignored.
   */
  async waitForRecovery(signal: AbortSignal, onWait: (text: string) => void): Promise<string[]> {
    const startedMs = performance.now()
    let withinMs = recoveryTimeoutMs
    for (let lastUnhealthyMs = startedMs; this.count > 0 && !signal.aborted; await sleep(pollMs)) {
      const problems = await this.#readProblems()
      const lines = typeof problems === 'string' ? [problems] : [...this.#healthyUids].flatMap(uid => problems.get(uid)?.text ?? [])
      if (lines.length === 0 && performance.now() - lastUnhealthyMs >= steadyMs) break
      if (lines.length === 0) continue
      lastUnhealthyMs = performance.now()
      if (lines.some(line => line.includes('BackOff'))) withinMs = recoveryTimeoutMs + backOffMs
      if (lastUnhealthyMs - startedMs > withinMs) return [`timed out after ${withinMs / 1000} s`, ...lines]
      onWait(lines[0] as string)
    }
    return []
  }

  /** Returns each workload's problem, if any, by UID. Returns an error message if the workloads cannot be read. */
  async #readProblems(): Promise<Map<string, Problem | undefined> | string> {
    const reader = new ObjectReader()
    const objects = await reader.read(await fetchClusterStatus(this.#target))
    reader.close()
    if (typeof objects === 'string') return objects
    const items = [...buildOwnershipGraph(objects)].filter(
      ([, { object }]) => checkedKinds.has(object.kind) && object.metadata.deletionTimestamp === undefined
    )
    return new Map(items.map(([uid, item]) => [uid, workloadProblem(item)]))
  }
}
