// Checks that the workloads that were healthy before the faults are healthy after them. Deleted ones are ignored.

import { healthOf } from '../../../kubernetes/health/index.js'
import type { TracedObject } from '../../../runtime/trace/index.js'
import { workloadClientLabel } from '../clients/index.js'
import { describeApiError, type ExperimentApiClient, selectAll } from './api-client.js'
import { type ExperimentHost, sleep, type Task } from './cluster-interface.js'
import { type ConditionResult, isHealthy } from './expected-condition.js'

const resources = ['deployments', 'statefulsets', 'daemonsets']
const pollMs = 100

const hasPods = ({ spec, status }: TracedObject): boolean => (status?.desiredNumberScheduled ?? spec?.replicas) > 0

export class HealthCheck {
  /** The number of checked workloads that had pods when they were last read. */
  count = 0
  /** Returns a test for the workloads of which nothing can be claimed. */
  findUnknown: () => (workload: TracedObject) => boolean = () => () => false
  readonly #host: ExperimentHost
  readonly #client: ExperimentApiClient
  readonly #healthyUids = new Set<unknown>()

  constructor(host: ExperimentHost, client: ExperimentApiClient) {
    this.#host = host
    this.#client = client
  }

  /** Throws an `ExperimentRunError` if the API keeps failing. */
  *recordHealthy(): Task<void> {
    for (const resource of resources)
      for (const object of yield* this.#client.listAll<TracedObject>(resource)) {
        if (!isHealthy(object) || workloadClientLabel in Object(object.metadata.labels)) continue
        this.#healthyUids.add(object.metadata.uid)
        if (hasPods(object)) this.count++
      }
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
    const checked = all.filter(
      ({ metadata }) => this.#healthyUids.has(metadata.uid) && metadata.deletionTimestamp === undefined
    )
    this.count = checked.filter(hasPods).length
    const unhealthy = checked.filter(workload => !isHealthy(workload))
    const isUnknown = this.findUnknown()
    return unhealthy
      .filter(workload => !isUnknown(workload))
      .map(workload => `${workload.kind} ${workload.metadata.name}: ${healthOf(workload).text}`)
  }
}
