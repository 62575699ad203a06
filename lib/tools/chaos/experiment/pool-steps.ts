// Performs the steps `addNodes` and `removeNode`, as a cloud's node group does.

import { isNotFound } from '../../../kubernetes/client/index.js'
import type { NodeRequest, PoolState } from '../../../kubernetes/topology/index.js'
import { firstNames, formatDuration } from '../../../runtime/std/index.js'
import type { TracedObject } from '../../../runtime/trace/index.js'
import { describeApiError, type ExperimentApiClient, selectAll } from './api-client.js'
import {
  awaitResult,
  type ExperimentHost,
  ExperimentRunError,
  sleep,
  startDeadline,
  type Task
} from './cluster-interface.js'
import type { ConditionResult } from './expected-condition.js'
import type { ActionStep } from './experiment.js'
import { senderFor, toConditionResult } from './object-writes.js'

type AddStep = Extract<ActionStep, { verb: 'addNodes' }>
type RemoveStep = Extract<ActionStep, { verb: 'removeNode' }>

const shownNamesMax = 5
const pollMs = 100

/** `path` is the field that names the pool. */
export function* findPool(host: ExperimentHost, name: string, path: string): Task<PoolState> {
  const pools = yield* awaitResult(host.pools())
  const pool = pools.find(candidate => candidate.name === name)
  if (pool !== undefined) return pool
  const names = pools.map(candidate => candidate.name)
  throw new ExperimentRunError(`there is no pool ${name}; there are ${firstNames(names, shownNamesMax)}`, path)
}

/** Returns the pool and the zone of the new nodes, and how long they take to boot. */
export function* placeNewNodes(
  host: ExperimentHost,
  { place, bootTimeMs, path }: AddStep
): Task<{ readonly request: NodeRequest; readonly bootTimeMs: number }> {
  const placeIn = (pool: PoolState, zone: string | undefined) => ({
    request: { pool: pool.name, zone },
    bootTimeMs: bootTimeMs ?? pool.bootTimeMs ?? 0
  })
  if ('pool' in place) return placeIn(yield* findPool(host, place.pool, `${path}.addNodes.pool`), place.zone)
  for (const pool of yield* awaitResult(host.pools())) {
    const model = pool.nodes.find(({ name }) => name === place.like)
    if (model !== undefined) return placeIn(pool, model.zone)
  }
  throw new ExperimentRunError(`no pool has a node ${place.like}`, `${path}.addNodes.like`)
}

/** The machines boot together. The step's time limit begins when their kubelets start. */
export function* addNodes(host: ExperimentHost, client: ExperimentApiClient, step: AddStep): Task<ConditionResult> {
  const { request, bootTimeMs } = yield* placeNewNodes(host, step)
  for (const hasBooted = startDeadline(host, bootTimeMs); !hasBooted();) yield
  const names: string[] = []
  while (names.length < step.count) names.push(yield* awaitResult(host.addNode(request), `${step.path}.addNodes`))
  const isOver = startDeadline(host, step.withinMs)
  for (const name of names) {
    for (; ; yield* sleep(host, pollMs)) {
      const list = yield* client.list({ ...selectAll('nodes'), name })
      if (list.ok && list.value.items.some(isReady)) break
      if (!isOver()) continue
      const reason = list.ok
        ? `${name} is not ready after ${formatDuration(step.withinMs)}`
        : describeApiError(list.error)
      return { holds: false, text: reason }
    }
  }
  return { holds: true, text: `added ${firstNames(names, shownNamesMax)}` }
}

const isReady = ({ status }: TracedObject): boolean =>
  status?.conditions?.some(
    (condition: { type: string; status: string }) => condition.type === 'Ready' && condition.status === 'True'
  ) === true

/** The pods that are still on the node stay in the API until Kubernetes collects them. */
export function* removeNode(
  host: ExperimentHost,
  client: ExperimentApiClient,
  step: RemoveStep
): Task<ConditionResult> {
  yield* awaitResult(host.removeNode(step.node), `${step.path}.removeNode`)
  const send = senderFor(host, step.withinMs)
  const response = yield* send(() => client.delete({ ...selectAll('nodes'), name: step.node }))
  return isNotFound(response) ? { holds: true, text: '' } : toConditionResult(response)
}
