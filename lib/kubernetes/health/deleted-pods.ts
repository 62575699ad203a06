// Finds containers that still run although their pod is gone from the API, as after a forced deletion during a
// partition.
//
// It relies on the facts of the containers themselves, because they outlive a kubelet that is down or cut off.

import { machineOf } from '../../runtime/actor/index.js'
import type { Problem } from './cluster-status.js'
import type { ComponentState } from './component-problems.js'
import type { StoredObject } from './ownership-tree.js'

export interface RunningPod {
  /** The namespace and name, such as `default/web-0`. */
  readonly name: string
  readonly uid: string
  readonly node: string
  /** A time of the trace at which the container was running already. */
  readonly sinceUs: number | undefined
}

/** Returns the pods that have a container which has not exited. */
export function runningPodsOf(components: readonly ComponentState[]): RunningPod[] {
  const pods = new Map<string, RunningPod>()
  for (const { address, actor, state, facts, atUs } of components) {
    if (actor !== 'container' || state === 'down' || facts.podUid === undefined || facts.exited === true) continue
    const uid = String(facts.podUid)
    pods.set(uid, { name: String(facts.pod), uid, node: machineOf(address), sinceUs: atUs })
  }
  return [...pods.values()]
}

/**
 * A pod counts as deleted if its key holds a deletion or another pod. If the key is absent, as after a deletion that
 * preceded the recording, some object must be newer than the container. Otherwise the pod may not have been loaded yet.
 */
export function deletionTestOf(objects: readonly StoredObject[] | string): (pod: RunningPod) => boolean {
  if (typeof objects === 'string') return () => false
  const pods = objects.filter(({ key }) => key.startsWith('pods/'))
  const uidsByKey = new Map(pods.map(({ key, object }) => [key, object?.metadata.uid]))
  const newestUs = objects.reduce((us, { atUs }) => Math.max(us, atUs), 0)
  return ({ name, uid, sinceUs = Number.POSITIVE_INFINITY }) =>
    uidsByKey.has(`pods/${name}`) ? uidsByKey.get(`pods/${name}`) !== uid : newestUs > sinceUs
}

export const deletedPodProblem = ({ name, node }: RunningPod): Problem => ({
  kind: 'deleted-pod',
  subject: `${node}/pods/${name}`,
  level: 'waiting',
  text: `${node} still runs the deleted pod ${name}`,
  detail:
    'Its kubelet stops the containers once it learns of the deletion. Until then, they may run beside a replacement.'
})
