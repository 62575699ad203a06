// Checks that the Deployments and StatefulSets that were healthy before a chaos run are healthy after it.

import { setTimeout as sleep } from 'node:timers/promises'
import { itemsOf, type Problem, workloadProblem } from '../../kubernetes/health/index.js'
import { ObjectReader } from './object-reader.js'
import { statusOf, type Target } from './target.js'

export const wholeness = 'Deployments and StatefulSets that were whole before are whole afterwards'

const judged = new Set(['Deployment', 'StatefulSet'])
const recoveryMs = 120_000
/** A kubelet waits up to five minutes before it starts a container or pulls an image again. */
const backOffMs = 300_000
/** How long the workloads must stay healthy, because a status may predate the last fault. */
const steadyMs = 2_000
const readableMs = 10_000
const pollMs = 500

export class UserWorkloads {
  readonly #target: Target
  /** The UIDs of the workloads that were healthy before the run. */
  #whole: ReadonlySet<string> = new Set()

  constructor(target: Target) {
    this.#target = target
  }

  get count(): number {
    return this.#whole.size
  }

  /** Records which workloads are currently healthy. Rejects if they cannot be read from the API. */
  async remember(): Promise<void> {
    for (const untilMs = performance.now() + readableMs; ; await sleep(pollMs)) {
      const found = await this.#read()
      if (typeof found !== 'string') {
        this.#whole = new Set([...found].flatMap(([uid, problem]) => (problem === undefined ? [uid] : [])))
        return
      }
      if (performance.now() > untilMs) throw new Error(`the workloads cannot be read, so no faults were injected. ${found}`)
    }
  }

  /**
   * Waits until the recorded workloads are healthy again, and resolves to the problems that remain at the timeout.
   * Deleted workloads are ignored.
   */
  async lacking(signal: AbortSignal, onWait: (text: string) => void): Promise<string[]> {
    const beganMs = performance.now()
    let withinMs = recoveryMs
    for (let illMs = beganMs; this.count > 0 && !signal.aborted; await sleep(pollMs)) {
      const found = await this.#read()
      const lines = typeof found === 'string' ? [found] : [...this.#whole].flatMap(uid => found.get(uid)?.text ?? [])
      if (lines.length === 0 && performance.now() - illMs >= steadyMs) break
      if (lines.length === 0) continue
      illMs = performance.now()
      if (lines.some(line => line.includes('BackOff'))) withinMs = recoveryMs + backOffMs
      if (illMs - beganMs > withinMs) return [`timed out after ${withinMs / 1000} s`, ...lines]
      onWait(lines[0] as string)
    }
    return []
  }

  /** Returns each workload's problem, if any, by UID. Returns an error message if the workloads cannot be read. */
  async #read(): Promise<Map<string, Problem | undefined> | string> {
    const reader = new ObjectReader()
    const objects = await reader.read(await statusOf(this.#target))
    reader.close()
    if (typeof objects === 'string') return objects
    const items = [...itemsOf(objects)].filter(
      ([, { object }]) => judged.has(object.kind) && object.metadata.deletionTimestamp === undefined
    )
    return new Map(items.map(([uid, item]) => [uid, workloadProblem(item)]))
  }
}
