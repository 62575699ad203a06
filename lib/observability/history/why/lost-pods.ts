// Finds the last pod that a workload lost for another reason than a change of its own spec.

import type { Cause } from '../../../runtime/trace/index.js'
import { findCitedWrite } from './cited-writes.js'
import { type History, isWrite, type Write } from './history.js'
import { actorOf, parseObjectName } from './names.js'

/** The kinds of workloads, and the controller that deletes their pods to scale or to update. */
const podControllers: ReadonlyMap<string, string> = new Map([
  ['Deployment.apps', 'replicaset-controller'],
  ['ReplicaSet.apps', 'replicaset-controller'],
  ['ReplicationController', 'replication-controller'],
  ['StatefulSet.apps', 'statefulset-controller'],
  ['DaemonSet.apps', 'daemonset-controller'],
  ['Job.batch', 'job-controller']
])

/** Returns the write that deleted or ended that pod. */
export function findLastPodLoss(history: History, workload: string): Write | undefined {
  const controller = podControllers.get(workload.slice(0, workload.indexOf('/')))
  if (controller === undefined) return undefined
  const { namespace } = parseObjectName(workload)
  let last: Write | undefined
  for (const object of history.objects()) {
    if (!object.startsWith(`Pod/${namespace}/`)) continue
    const losses = history.changesOf(object).filter(change => isWrite(change) && isLoss(history, change, controller))
    const loss = (losses as Write[]).findLast(
      write => isPodOf(history, write, workload) && !history.timelines.isLost(write)
    )
    if (loss !== undefined && loss.position > (last?.position ?? -1)) last = loss
  }
  return last
}

/** Whether the workload owned the written pod, directly or through a ReplicaSet. */
export function isPodOf(history: History, write: Write | undefined, workload: string): boolean {
  const { kind, namespace, name } = parseObjectName(workload)
  const owner = write?.entry.state?.owner
  if (owner === undefined || !write?.entry.object.startsWith(`Pod/${namespace}/`)) return false
  const replicaSet = history.lastWriteOf(owner.replace('ReplicaSet/', `ReplicaSet.apps/${namespace}/`))
  return [owner, replicaSet?.entry.state?.owner].includes(`${kind}/${name}`)
}

function isLoss(history: History, write: Write, controller: string): boolean {
  const { entry } = write
  const { changes, state, from = '' } = entry
  const before = history.previous(write)?.entry.state
  if (before?.terminating !== undefined || before?.phase === 'Failed' || before?.phase === 'Succeeded') return false
  // A pod that its kubelet evicts succeeds if it exits with 0. Only a Job expects its pods to end.
  const hasSucceeded = state?.phase === 'Succeeded' && controller !== 'job-controller'
  if (changes.includes('phase') && (state?.phase === 'Failed' || hasSucceeded)) return true
  if (!changes.includes('terminating') && !changes.includes('deleted')) return false
  // A DaemonSet also deletes a pod because its node has changed.
  const isChangeOfNode = (cause: Cause): boolean => {
    if (typeof cause !== 'object' || cause.type !== 'state') return false
    const cited = findCitedWrite(history, cause, write)
    return typeof cited !== 'string' && cited.entry.resource === 'nodes'
  }
  return actorOf(from) !== controller || entry.why?.causes.some(isChangeOfNode) === true
}
