// Finds what kept a drain from finishing, and the pods that nothing replaced after it.

import type { PodDisruptionBudget } from '../../../kubernetes/kinds/index.js'
import { controllerOf } from '../../../kubernetes/object/index.js'
import { avoidable, type Cause } from './cause.js'
import { findVolatileData } from './lost-data.js'
import {
  type Incident,
  isCoveredBy,
  isHit,
  type Observations,
  type PodHistory,
  qualifiedName,
  stateAt,
  timesOfEntering,
  workloadName
} from './observations.js'
import { blockageOf, lastWarning } from './obstacles.js'

/** A watch may deliver a change this much later than the drain saw it. */
const lagMs = 1_000

const budgetName = ({ metadata }: PodDisruptionBudget): string =>
  qualifiedName('PodDisruptionBudget', metadata.name, metadata.namespace)

export function findDrainMistakes(observations: Observations, drain: Incident): Cause[] {
  const drained = observations.pods.filter(
    history => isHit(drain, history) && controllerOf(history.pod)?.kind !== 'DaemonSet'
  )
  const wasEvicted = (history: PodHistory): boolean =>
    timesOfEntering(history, 'terminating').some(atMs => atMs <= drain.untilMs + lagMs)
  const isNew = (history: PodHistory): boolean =>
    stateAt(history, drain.atMs + lagMs) === undefined && wasEvicted(history)
  const ignoresCordon = ({ pod: { spec } }: PodHistory): boolean =>
    spec.tolerations?.some(
      ({ key, effect }) =>
        (!key || key === 'node.kubernetes.io/unschedulable') && (effect || 'NoSchedule') === 'NoSchedule'
    ) === true
  const returned = drained.filter(
    history =>
      isNew(history) || (stateAt(history, drain.atMs) === undefined && wasEvicted(history) && ignoresCordon(history))
  )
  const returning = new Set(returned.map(({ pod }) => workloadName(pod)))
  return drained.flatMap(history => {
    const [{ pod }, workload] = [history, workloadName(history.pod)]
    if (stateAt(history, drain.atMs)?.phase !== 'ready') return []
    if (returning.has(workload)) {
      const text = `Evicted pods of ${workload} returned to the drained node, because their tolerations or their nodeName ignore the cordon.`
      return avoidable('drain-stuck', workload, text, { obstacle: 'toleration', atMs: drain.untilMs })
    }
    if (!wasEvicted(history))
      return drain.hasFailed === false ? [] : (explainBudget(observations, drain, history) ?? [])
    if (controllerOf(pod) !== undefined) return explainDataLoss(history)
    const text = `${workload} has no controller, so nothing replaced it after the drain. Use a Deployment.`
    return [avoidable('no-controller', workload, text), ...explainDataLoss(history)]
  })
}

/** An emptyDir is deleted with its pod, as the files of its containers are. */
function explainDataLoss({ pod }: PodHistory): Cause[] {
  const detail = findVolatileData(pod.spec)
  if (detail === undefined) return []
  const workload = workloadName(pod)
  const guess = 'This rests on a guess: kabuki assumes from its image, port or directory that it is a database.'
  const text = `A drain deleted the database files of ${workload}, because no lasting volume holds them. Use a PersistentVolumeClaim. ${guess}`
  return [avoidable('loses-data', workload, text, { detail })]
}

function explainBudget(
  { pods, budgets, events }: Observations,
  { untilMs: atMs }: Incident,
  { pod }: PodHistory
): Cause | undefined {
  const covering = budgets.filter(budget => isCoveredBy(budget, pod.metadata.namespace, pod.metadata.labels))
  const [[budget], workload] = [covering, workloadName(pod)]
  if (budget === undefined) return undefined
  const blocks = (reason: string, more: Pick<Cause, 'obstacle' | 'detail'>): Cause =>
    avoidable('budget-blocks-drain', budgetName(budget), `${budgetName(budget)} blocks the drain, because ${reason}.`, {
      ...more,
      workload,
      atMs
    })
  if (covering.length > 1) {
    const others = covering.slice(1).map(budgetName).join(' and ')
    return blocks(`${others} also selects ${workload}, and a pod with several budgets cannot be evicted. Keep one`, {
      obstacle: 'several-budgets'
    })
  }
  const detail = lastWarning(
    events,
    event => event.involvedObject.uid === budget.metadata.uid && event.reason === 'CalculateExpectedPodCountFailed'
  )
  if (detail !== undefined)
    return blocks(`it also selects pods that it cannot count, such as those of a Job`, {
      obstacle: 'foreign-pods',
      detail
    })
  const waiting = pods.find(other => workloadName(other.pod) === workload && stateAt(other, atMs)?.phase === 'unready')
  if (waiting === undefined) return blocks(`it lets no pod of ${workload} be evicted`, { obstacle: 'strict-budget' })
  const warning = lastWarning(
    events,
    event => event.involvedObject.uid === waiting.pod.metadata.uid && event.reason !== 'Unhealthy'
  )
  return blocks(
    `an evicted pod of ${workload} got no ready replacement on another node`,
    warning === undefined ? {} : blockageOf(warning)
  )
}
