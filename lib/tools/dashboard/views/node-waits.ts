// Finds the long wait that follows the loss of a node, in a cluster with Kubernetes' defaults: first for the node's
// grace period, and then for the tolerations of its pods.

import type { Pod, Taint } from '../../../kubernetes/kinds/index.js'
import type { ClusterHistory } from '../../../observability/history/cluster/index.js'
import { formatDurationUs, isNodeReady } from '../../../observability/history/story/index.js'
import type { TracedObject } from '../../../runtime/trace/index.js'
import { type MachineView, machineListAt } from './machine-list.js'

export interface NodeWait {
  readonly text: string
  /** An advance by this many whole seconds ends the wait. */
  readonly advanceUs: number
}

const secondUs = 1_000_000
/** The controller looks every 5 s, both for a new heartbeat and for the end of the grace period of 50 s. */
const detectionUsMax = 60 * secondUs
/** The replacement of an evicted pod has usually started after this time. */
const replacementUs = 3 * secondUs

/** Returns the wait that ends first. One that is overdue is left out, because something else holds it up. */
export function nodeWaitAt(history: ClusterHistory, us: number): NodeWait | undefined {
  const waits = machineListAt(history, us).workers.flatMap(machine => {
    const node = history.objectAt(`minions/${machine.name}`, us)
    if (!node || !isSilent(machine)) return []
    return (isNodeReady(node) ? gracePeriodOf(history, us, machine) : tolerationOf(history, us, machine, node)) ?? []
  })
  return waits.filter(({ advanceUs }) => advanceUs > 0).sort((a, b) => a.advanceUs - b.advanceUs)[0]
}

const isSilent = ({ components, problems }: MachineView): boolean =>
  problems.includes('cut off') || components.some(({ name, state }) => name === 'kubelet' && state !== 'running')

const inWholeSeconds = (us: number): number => Math.ceil(us / secondUs) * secondUs

function gracePeriodOf(history: ClusterHistory, us: number, { name }: MachineView): NodeWait | undefined {
  const heartbeat = history.objectVersions(`leases/kube-node-lease/${name}`).findLast(({ atUs }) => atUs <= us)
  if (heartbeat === undefined) return undefined
  return {
    text: `${name} is silent, but still counts as Ready. Kubernetes waits 50 s for its next heartbeat.`,
    advanceUs: inWholeSeconds(heartbeat.atUs + detectionUsMax - us)
  }
}

const evictingTaintOf = (node: TracedObject | null | undefined): Taint | undefined =>
  (node?.spec?.taints as readonly Taint[] | undefined)?.find(({ effect }) => effect === 'NoExecute')

function tolerationOf(
  history: ClusterHistory,
  us: number,
  { name, pods }: MachineView,
  node: TracedObject
): NodeWait | undefined {
  const taint = evictingTaintOf(node)
  if (taint === undefined) return undefined
  const versions = history.objectVersions(`minions/${name}`).filter(({ atUs }) => atUs <= us)
  const tainted = versions[versions.findLastIndex(({ object }) => evictingTaintOf(object) === undefined) + 1]
  const tolerations = pods
    .filter(({ state }) => state !== 'terminating')
    .flatMap(({ key }) => (history.objectAt(key, us) as Pod | undefined)?.spec.tolerations ?? [])
    .filter(({ key }) => key === taint.key)
  const seconds = Math.min(...tolerations.flatMap(({ tolerationSeconds }) => tolerationSeconds ?? []))
  if (tainted === undefined || !Number.isFinite(seconds)) return undefined
  return {
    text: `${name} is NotReady. Its pods are evicted once they have tolerated that for ${formatDurationUs(seconds * secondUs)}.`,
    advanceUs: inWholeSeconds(tainted.atUs + seconds * secondUs + replacementUs - us)
  }
}
