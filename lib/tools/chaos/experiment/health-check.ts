// Checks that the Deployments and StatefulSets that were healthy before the faults are healthy after them. Deleted ones are ignored.

import { healthOf } from '../../../kubernetes/health/index.js'
import type { TracedObject } from '../../../runtime/trace/index.js'
import { describeApiError, type ExperimentApiClient, selectAll } from './api-client.js'
import { type ExperimentHost, sleep, type Task } from './cluster-interface.js'
import { type ConditionResult, isHealthy } from './expected-condition.js'

const resources = ['deployments', 'statefulsets']
const pollMs = 100

export class HealthCheck {
  readonly #host: ExperimentHost
  readonly #client: ExperimentApiClient
  readonly #healthyUids = new Set<unknown>()

  constructor(host: ExperimentHost, client: ExperimentApiClient) {
    this.#host = host
    this.#client = client
  }

  get count(): number {
    return this.#healthyUids.size
  }

  /** Throws an `ExperimentRunError` if the API keeps failing. */
  *recordHealthy(): Task<void> {
    for (const resource of resources)
      for (const object of yield* this.#client.listAll<TracedObject>(resource))
        if (isHealthy(object)) this.#healthyUids.add(object.metadata.uid)
  }

  /** The workloads must stay healthy for `steadyMs`, because a status may predate the last fault. */
  *awaitRecovery(withinMs: number, steadyMs = 0): Task<ConditionResult> {
    const startedMs = this.#host.nowMs()
    for (let unhealthyMs = startedMs; ; yield* sleep(this.#host, pollMs)) {
      const [problems, nowMs] = [yield* this.#findProblems(), this.#host.nowMs()]
      if (problems.length > 0) unhealthyMs = nowMs
      if (problems.length === 0 ? nowMs >= unhealthyMs + steadyMs : nowMs >= startedMs + withinMs)
        return { holds: problems.length === 0, text: problems.join('\n') }
    }
  }

  *#findProblems(): Task<string[]> {
    const all: TracedObject[] = []
    for (const resource of resources) {
      const list = yield* this.#client.list(selectAll(resource))
      if (!list.ok) return [describeApiError(list.error)]
      all.push(...list.value.items)
    }
    return all
      .filter(object => this.#healthyUids.has(object.metadata.uid) && object.metadata.deletionTimestamp === undefined && !isHealthy(object))
      .map(workload => `${workload.kind} ${workload.metadata.name}: ${healthOf(workload).text}`)
  }
}
